apiVersion: v2
name: aviary
description: A ZooKeeper ensemble that scales safely, and takes over from Bitnami's chart
type: application
# Scripts/release sets both versions in the packaged chart.
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.25.0-0"
keywords: [zookeeper, coordination]
