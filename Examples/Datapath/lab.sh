# shellcheck shell=bash
# What the labs of MidoNet and openNetVM share. A lab defines `build` before it calls `enter`.
here=$(dirname "$(realpath "$0")")
AVIARY=$(realpath -m "${AVIARY:-$here/../../.build/release/aviary}")
export AVIARY PATH=$here:$PATH:/usr/sbin:/sbin
state=/run/lab

usage() { sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; }
fail() { echo "lab: $*" >&2; exit 1; }
on() { ip netns exec "$@"; }
check_host() { [[ $1 =~ ^h[123]$ ]] || fail "the hosts are h1, h2 and h3"; }
is_running() { [ -f "$state/$1.pid" ] && [ -e "/proc/$(< "$state/$1.pid")/exe" ]; }

need() {
    local program
    for program; do command -v "$program" > /dev/null || fail "$program is missing; see $here/README.md"; done
}

await() {
    local end=$((SECONDS + 90))
    until "$@" > /dev/null 2>&1; do
        [ $SECONDS -lt $end ] || { tail -n 5 $state/*.log >&2; fail "timed out: $*"; }
        sleep 0.2
    done
}

# usage: launch SERVICE NAMESPACE COMMAND...
launch() {
    ! is_running "$1-$2" || fail "$1 is running on $2"
    setsid ip netns exec "${@:2}" < /dev/null >> "$state/$1-$2.log" 2>&1 &
    echo $! > "$state/$1-$2.pid"
    disown
}

serve_web() { launch web "$1" env -C "$state/$1/www" python3 "$state/web.py"; }

stop() {
    is_running "$1-$2" || fail "$1 is not running on $2"
    kill -s "${3:-TERM}" "$(< "$state/$1-$2.pid")"
    await test ! -e "/proc/$(< "$state/$1-$2.pid")/exe"
}

# A namespace with a cable, whose other end has the namespace's name.
add_namespace() {
    ip netns add "$1"
    ip link add "v-$1" type veth peer name eth0 netns "$1"
    on "$1" sh -c 'echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6' 2> /dev/null || true
    printf '%s\n' "link set lo up" "address add $2 dev eth0" "link set eth0 up" | ip -n "$1" -batch -
    mkdir -p "$state/$1/www"
    echo "$1" > "$state/$1/www/index.html"
}

# Kills all processes of a namespace, as a power failure would.
crash() {
    [ -e "/run/netns/$1" ] || fail "there is no $1"
    local pids
    mapfile -t pids < <(ip netns pids "$1")
    kill -STOP "${pids[@]}" 2> /dev/null || true
    kill -KILL "${pids[@]}" 2> /dev/null || true
}

# Does a hypervisor's part: a bridge joins the cable v-NAME to the TAP device t-NAME. usage: add_tap NAME HOST
add_tap() {
    printf '%s\n' "tuntap add t-$1 mode tap" "link add b-$1 type bridge mcast_snooping 0" "link set b-$1 arp off up" \
        "link set t-$1 master b-$1 up" "link set v-$1 master b-$1 up" | ip -n "$2" -batch -
}

# usage: throughput CLIENT SERVER ADDRESS
throughput() {
    on "$2" iperf3 --server --one-off > /dev/null &
    await on "$2" sh -c 'ss -ltn | grep :5201'
    on "$1" iperf3 --client "$3" --time 5 --format m | awk '/receiver/ { print $7 }'
}

prepare() {
    mount -t tmpfs lab /run
    mkdir $state
    unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
    printf '%s\n' "link set lo up" "link add switch address 02:00:00:00:00:fe type bridge" \
        "address add 10.9.0.254/24 dev switch" "link set switch up" | ip -batch -
    # Unlike `python3 -m http.server`, this does not wait for a name server.
    printf '%s\n' 'import http.server, socketserver' 'socketserver.TCPServer.allow_reuse_address = True' \
        'socketserver.ThreadingTCPServer(("", 80), http.server.SimpleHTTPRequestHandler).serve_forever()' > $state/web.py
}

# Carries out `lab --help` and `lab run`, and returns for any other command.
enter() {
    case "${1:-}" in
        --help | -h) usage; exit ;;
        run)
            [ $EUID = 0 ] || fail "network namespaces need root"
            need "$AVIARY" ip curl python3
            exec unshare --net --mount --pid --kill-child --mount-proc "$here/lab" --inside "${@:2}" ;;
        --inside)
            [ $$ = 1 ] || fail "use: lab run"
            export TMPDIR=$state
            prepare
            build
            echo "The lab is ready; its logs are in $state." >&2
            if [ $# -gt 1 ]; then "${@:2}"; else PS1='lab# ' bash --norc; fi
            exit ;;
    esac
}
