"""The example systems."""
