"""The Helm chart under random changes and faults, behind Scripts/campaign chart-faults."""
