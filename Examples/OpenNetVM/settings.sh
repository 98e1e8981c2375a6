# What join, leave and go have in common. Read by them, not run.

say() { printf '%s: %s\n' "$(basename "$0")" "$*" >&2; }

need() {
    for name in "$@"; do
        if [ -z "${!name:-}" ]; then
            say "set $name; see $(dirname "$0")/README.md"
            exit 2
        fi
    done
}

aviary=${AVIARY:-aviary}
data=${ONVM_ZK_DATA_DIR:-/zookeeper}
port=${ONVM_ZK_PORT:-2791}

# Runs the calling script again under a lock, so that hosts choose ids and reconfigure one at a time.
serialize() {
    [ -z "${ONVM_LOCKED:-}" ] || return 0
    ONVM_LOCKED=1 exec "$aviary" lock --server "$ONVM_ZK_INIT:$port" --allow-daemons /membership-lock -- \
        "$BASH" "$0" "$@"
}

# What this host's server says of itself: leader, follower, observer, or nothing.
mode() {
    { exec 3<> "/dev/tcp/${ONVM_ZK_IP}/$port"; } 2> /dev/null || return 0
    printf srvr >&3
    sed -n 's/^Mode: //p' <&3
}

start_server() {
    [ -n "$(mode)" ] && return
    nohup "$aviary" server "$data/zoo.cfg" >> "$data/server.log" 2>&1 < /dev/null &
    echo $! > "$data/server.pid"
}

stop_server() {
    [ -f "$data/server.pid" ] || return 0
    kill "$(cat "$data/server.pid")" 2> /dev/null || true
    rm -f "$data/server.pid"
}
