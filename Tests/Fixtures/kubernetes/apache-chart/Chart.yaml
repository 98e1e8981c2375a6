apiVersion: v2
name: zookeeper
description: Apache ZooKeeper with the names, selectors, volumes and probe of Bitnami's chart, for takeover tests
version: 1.0.0
