"""Work that grows with the data, beside quiet clients. For Scripts/campaign long-steps."""
