"""Fixtures for the FreePBX module."""
