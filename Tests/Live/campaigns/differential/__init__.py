"""The same random pipelines at Aviary and at Apache ZooKeeper. For Scripts/campaign differential."""
