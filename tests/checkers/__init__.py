"""Checks of our exports and plans by other people's software, or by code that shares nothing with ours."""
