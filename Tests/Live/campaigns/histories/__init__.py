"""Scripts/histories: ensembles whose members start with different data."""
