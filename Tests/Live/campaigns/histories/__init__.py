"""Scripts/campaign histories: ensembles whose members start with different data."""
