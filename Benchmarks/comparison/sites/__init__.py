"""Draws sites from a seed, and times their clients on every server."""
