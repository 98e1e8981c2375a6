"""Long runs under faults. Each has a launcher in Scripts."""
