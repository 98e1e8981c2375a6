"""Scripts/campaign mixed: failovers in ensembles of Aviary and Apache ZooKeeper."""
