# What the scripts in this folder have in common. Read by them, not run.

say() { printf '%s: %s\n' "$(basename "$0")" "$*" >&2; }

fail() {
    say "$@"
    exit 1
}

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
servers=${ONVM_ZK_INIT:-}:$port
# The time between SIGTERM and SIGKILL.
stop_seconds=10

# The ensemble

shell() { "$aviary" shell --quiet -server "$servers" "$@"; }

# Runs the calling script again under a lock, so that hosts choose ids and reconfigure one at a time.
serialize() {
    [ -z "${ONVM_LOCKED:-}" ] || return 0
    ONVM_LOCKED=1 exec "$aviary" lock --server "$servers" --allow-daemons /membership-lock -- "$BASH" "$0" "$@"
}

# Prints the ensemble's member lines and their version. Without the sync they could be stale.
read_members() {
    local reply
    reply=$(printf 'sync /zookeeper/config\nconfig\n' | shell) || return
    [[ $reply = 'Sync is OK'* ]] && grep '^server\.\|^version=' <<< "$reply"
}

# Turns the member lines on standard input into lines of "ID HOST".
hosts() { sed -nE 's/^server\.([0-9]+)=(\[[^]]*\]|[^:]*):.*/\1 \2/p'; }

# Prints a member's host, or nothing. usage: host_of ID < MEMBER-LINES
host_of() { hosts | sed -n "s/^$1 //p"; }

addresses_of() { getent ahosts "${1//[][]/}" | cut -d ' ' -f 1; }

# A member line may have a name for the address, or another spelling of it.
is_same_host() { [ "$1" = "$2" ] || grep -qxFf <(addresses_of "$1") <(addresses_of "$2"); }

# Processes

is_alive() {
    local stat
    { read -r stat < "/proc/$1/stat"; } 2> /dev/null && [[ ${stat##*) } != Z* ]]
}

# Waits until the processes have ended, and fails after stop_seconds. usage: await_end PID...
await_end() {
    local deadline=$((SECONDS + stop_seconds)) pid
    for pid in "$@"; do
        while is_alive "$pid"; do
            ((SECONDS <= deadline)) || return 1
            sleep 0.05
        done
    done
}

# This host's server

# Prints the address with which it joined, or nothing. The server moves the lines that join wrote to zoo.cfg.bak.
# usage: joined_host ID
joined_host() { { cat "$data"/zoo.cfg{,.bak} 2> /dev/null || true; } | host_of "$1" | sed -n 1p; }

# Fails if the ensemble and this host's files agree on the address, and only the variable differs.
# usage: check_address ID LISTED-HOST
check_address() {
    [ -n "${ONVM_ZK_IP:-}" ] && [ -n "$2" ] && ! is_same_host "$2" "$ONVM_ZK_IP" &&
        is_same_host "$2" "$(joined_host "$1")" || return 0
    say "the server in $data has joined from $2, but ONVM_ZK_IP is $ONVM_ZK_IP; correct the variable"
    fail "only if this host no longer has the address $2, run \`leave $1\`, \`leave\` and \`join\` here"
}

# Prints its pid if it runs. After a reboot, the pid in the file may belong to any process.
server_pid() {
    local pid words
    { read -r pid < "$data/server.pid" && mapfile -d '' words < "/proc/$pid/cmdline"; } 2> /dev/null || return 1
    ((${#words[@]} > 2)) && [ "${words[-2]}" = server ] || return 1
    [[ ${words[-1]} = /* ]] || words[-1]=/proc/$pid/cwd/${words[-1]}
    [ "${words[-1]%/*}" -ef "$data" ] && echo "$pid"
}

stop_server() {
    local pid
    if pid=$(server_pid); then
        kill "$pid" 2> /dev/null || true
        await_end "$pid" || { kill -KILL "$pid" && await_end "$pid"; } || fail "the server, pid $pid, does not stop"
    fi
    rm -f "$data/server.pid"
}

forget_server() {
    stop_server
    rm -f "$data/myid" "$data"/zoo.cfg*
}
