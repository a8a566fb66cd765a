"""Stand-ins for other people's services."""
