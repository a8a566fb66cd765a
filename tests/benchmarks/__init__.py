"""Measurements at full size. docs/develop/measurements.md has their results."""
