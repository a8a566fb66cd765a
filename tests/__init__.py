"""The tests in Python. docs/develop/testing.md says what each folder holds."""

from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
