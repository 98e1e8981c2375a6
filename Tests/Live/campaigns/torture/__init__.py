"""Scripts/campaign torture: an ensemble under random faults."""
