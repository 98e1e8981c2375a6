"""Scripts/campaign compare."""
