"""Web shops and marketplaces."""
