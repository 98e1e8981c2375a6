"""Tests/Live/run runs each of these files in a process of its own. None imports another."""
