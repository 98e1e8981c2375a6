#!/bin/sh
# Bitnami's health check. Its chart uses it for liveness too, so it must succeed without a quorum.
exec container-entrypoint zkServer.sh status --alive
