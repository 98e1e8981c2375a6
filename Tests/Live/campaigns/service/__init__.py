"""Three copies of the manual's service under faults: Scripts/campaign service-faults."""
