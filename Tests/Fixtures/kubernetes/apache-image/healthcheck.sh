#!/bin/bash
# Succeeds without a quorum, as Bitnami's does.
exec 3<> /dev/tcp/127.0.0.1/2181 && printf ruok >&3 && grep --quiet imok <&3
