#!/bin/sh
# Apache's script, for commands and health checks that were written for another ZooKeeper image.
case "${1:-}" in
    status | start-foreground) exec container-entrypoint zkServer.sh "$@" ;;
    version) exec aviary --version ;;
esac
echo "zkServer.sh: only status, start-foreground and version are here; the container itself is the server" >&2
exit 2
