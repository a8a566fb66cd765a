"""Backups, restores, erasure, further machines and failures."""
