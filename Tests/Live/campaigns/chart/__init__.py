"""The Helm chart under random changes and faults, behind Scripts/chart-faults."""
