"""Shared by the scenarios: ways to start a business, drivers of its pages, and the people who use them."""
