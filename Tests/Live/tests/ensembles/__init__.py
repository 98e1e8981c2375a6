"""Ensembles under faults, changes of members and upgrades."""
