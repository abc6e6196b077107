"""Fixtures that boot a machine and install Tally on it."""
