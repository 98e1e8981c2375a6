#!/bin/sh
# The server, by the name that it has in Bitnami's image.
exec container-entrypoint server "$@"
