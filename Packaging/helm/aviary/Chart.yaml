apiVersion: v2
name: aviary
description: A ZooKeeper ensemble that scales safely, and takes over from Bitnami's chart
type: application
# Both follow Sources/AviarySystem/Version.swift: `Scripts/manual update` copies it here. appVersion is the default image tag.
# A candidate has a version just below its release, because a parent chart's `version: "*"` matches no prerelease.
version: 2.1.0
appVersion: 2.1.0
kubeVersion: ">=1.25.0-0"
keywords: [zookeeper, coordination]
