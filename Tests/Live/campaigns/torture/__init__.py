"""Scripts/torture: an ensemble under random faults."""
