#!/bin/bash
# Starts Apache ZooKeeper with the directories, members and defaults that it has in Bitnami's image.
set -eu
data=/bitnami/zookeeper/data
config=/opt/bitnami/zookeeper/conf/zoo.cfg
mkdir -p "$data"
[ -e "$data/myid" ] || echo "$ZOO_SERVER_ID" > "$data/myid"
printf '%s\n' "dataDir=$data" clientPort=2181 tickTime=2000 initLimit=10 syncLimit=5 maxSessionTimeout=40000 \
    preAllocSize=64 reconfigEnabled=false admin.enableServer=false '4lw.commands.whitelist=srvr, mntr, ruok' > "$config"
read -r -a servers <<< "$ZOO_SERVERS"
if [ "${#servers[@]}" -gt 1 ]; then
    for server in "${servers[@]}"; do echo "server.${server##*::}=${server%::*};2181"; done >> "$config"
fi
exec /java/bin/java -Xmx256m -XX:TieredStopAtLevel=1 -Dzookeeper.electionPortBindRetry=0 -cp '/jars/*' \
    org.apache.zookeeper.server.quorum.QuorumPeerMain "$config"
