"""Fixtures and helpers for the Python tests and the benchmarks. Start with harness.py."""
