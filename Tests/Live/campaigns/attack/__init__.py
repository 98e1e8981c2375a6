"""Scripts/campaign attack: hostile clients."""
