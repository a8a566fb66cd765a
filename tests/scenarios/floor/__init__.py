"""Handhelds, tills and card readers in stores and warehouses."""
