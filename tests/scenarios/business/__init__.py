"""Whole businesses, from their first day to a quarter."""
