"""Scripts/campaign fault-matrix: the example programs under each fault."""
