"""Puts Aviary and Apache ZooKeeper through the same large writes, snapshots, narrow links and slow DNS."""
