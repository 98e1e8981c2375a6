"""Scripts/attack: hostile clients."""
