"""Fixtures that run a real Asterisk."""
