"""The commands of `aviary`."""
