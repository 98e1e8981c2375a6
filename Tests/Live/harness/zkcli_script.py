"""The commands by which shells and servers are compared with Apache's."""


import harness

SETTINGS = ('extendedTypesEnabled=true', 'enforceQuota=true', harness.SUPER_DIGEST)
RECONFIG_SETTINGS = ('reconfigEnabled=true', harness.SUPER_DIGEST)

# A line may be followed by `=> pattern`: then the script goes on when stdout matches, and without
# a question to the server. HOST stands for the server's address, MEMBERS for a file that lists an
# ensemble.
SCRIPT = {
    'history_and_redo': '''
        create /redo a
        redo 0
        redo
        redo -1
        redo 99999
        redo 0x0
        history
    ''',
    'words': '''
        version
        version x
        foo
        foo bar
        "ls" "/"
        'ls' '/'
        ls   /
        printwatches
        printwatches off
        printwatches
        printwatches on
        printwatches
        rmr /a
        ls2 /a
        exit
    ''',
    'fresh': '''
        stat /
        ls -s /
        ls -R /
        ls -s /zookeeper
        stat /zookeeper/quota
        get -s /
        get -s /zookeeper
        getAcl -s /
        getAcl /zookeeper
        getAllChildrenNumber /
        getEphemerals
        whoami
    ''',
    'create': '''
        create /c data
        create /c
        create
        create -s
        create -z /c/z
        create /none/x
        create /
        create ""
        create foo
        create /c/
        create /c//x
        create /c/./x
        create /c/../x
        create -s /c/s
        create -s /c/s x
        create -s /c/
        create -s /none/s
        create -s /
        create -e /c/e x
        create -e /c/e x
        create -e -s /c/es
        create /c/e/x
        create -s /c/e/x
        create -e /c/e/x
        create -c /c/con
        create -c /c/con
        create -c -s /c/y
        create -c -e /c/y
        create -t 3600000 /c/ttl x
        create -s -t 3600000 /c/ttls x
        create -t 0 /c/t
        create -t -5 /c/t
        create -t x /c/t
        create -t 999999999999999999 /c/t
        create -t 1 -e /c/t
        create -t 1 -c /c/t
        create -t
        create -t 3600000
        create -t 3600000 /none/t
        create /c/null
        create /c/empty ""
        create "/c/with blank" "some data"
        create /c/quote 'it is "so"'
        create /c/ü "söme däta"
        create /c/three a world:anyone:cdrwa more
        create /c/r data world:anyone:r
        create /c/two data world:anyone:r,ip:127.0.0.1:cdrwa
        create /c/digest data digest:u:hash:cdrwa
        create /c/x509 data x509:CN=a:cdrwa
        create /c/sasl data sasl:bob:cdrwa
        create /c/scheme data foo:bar:cdrwa
        create /c/form data nonsense
        create /c/noperm data world:anyone:
        create /c/world data world:me:cdrwa
        create /c/badip data ip:999.1.1.1:r
        create /c/badnet data ip:127.0.0.1/99:r
        create /c/net data ip:127.0.0.0/8:cdrwa
        create /c/auth data auth::cdrwa
        create /c/r/x
        create /zookeeper
        create /zookeeper/x data
        create /zookeeper/quota/x data
        ls -s /c
        ls -R /c
        stat /c
        stat /c/s0000000000
        stat /c/e
        stat /c/con
        stat /c/ttl
        get -s /c/null
        get -s /c/empty
        get "/c/with blank"
        get /c/quote
        get /c/ü
        getAcl -s /c/r
        getAcl /c/two
        getAcl /c/digest
        getAcl /c/noperm
        getAcl /c/net
        getAllChildrenNumber /
        getAllChildrenNumber /c
        getAllChildrenNumber /none
        getAllChildrenNumber bad
        getAllChildrenNumber
    ''',
    'ephemerals': '''
        create /eph
        create -e /eph/a
        create -e /eph/b
        create -e /eph/ab
        getEphemerals
        getEphemerals /
        getEphemerals /eph
        getEphemerals /eph/a
        getEphemerals /none
        getEphemerals bad
        getEphemerals /eph/
        delete /eph/b
        getEphemerals /eph
        getEphemerals -s /eph
    ''',
    'ls': '''
        create /l data
        create /l/b
        create /l/a
        create /l/a/z
        ls /l
        ls -s /l
        ls -w /l
        create /l/c
        ls -s -w /l
        delete /l/c
        ls -R /l
        ls -R -w /l
        set /l x
        create /l/a/y
        ls -R -s /l
        ls /l watch
        create /l/d
        ls /l true
        delete /l/d
        ls /none
        ls -R /none
        ls -s /none
        ls -w /none
        ls
        ls -s
        ls bad
        ls /l/
        ls -R bad
        ls -q /l
        ls -?
        ls -? /l
    ''',
    'get': '''
        create /g data
        get /g
        get -s /g
        get -w /g
        set /g one
        get -s -w /g
        set /g two
        get /g watch
        set /g three
        get -b /g
        get -x /g
        get -q /g
        get
        get -s
        get /none
        get -w /none
        create /none
        delete /none
        get bad
        get /g/
        get ""
    ''',
    'set': '''
        create /s data
        set /s one
        set -s /s two
        set -v 2 /s three
        set -v 2 /s four
        set -s -v 3 /s five
        set -v -1 /s six
        set -v -2 /s seven
        set -v 2147483647 /s x
        set -b /s ZGF0YQ==
        set /s
        set
        set -v
        set -q /s x
        set /none x
        set -v 3 /none x
        set bad x
        set /s ""
        get -s /s
        set /s one more
        get /s
        set / root
        get -s /
        set /zookeeper x
        set /zookeeper/config x
    ''',
    'stat': '''
        create /st data
        stat /st
        stat -w /st
        set /st x
        stat -w /st/missing
        create /st/missing
        stat /st watch
        delete /st/missing
        delete /st
        stat -w /st
        stat /st
        stat bad
        stat
        stat -q /st
        stat /st/
        create /st
    ''',
    'watches': '''
        create /w data
        get -w /w
        stat -w /w
        ls -w /w
        create /w/a
        set /w x
        ls -w /w
        get -w /w
        get -w /w/a
        delete /w/a
        stat -w /w
        delete /w
        get -w /redo
        printwatches off
        set /redo b
        printwatches on
        set /redo c
    ''',
    'add_watch': '''
        create /aw data
        addWatch /aw
        create /aw/a
        set /aw/a x
        create /aw/a/b
        delete /aw/a/b
        set /aw y
        addWatch -m PERSISTENT /aw
        create /aw/c
        set /aw z
        set /aw/c y
        removewatches /aw
        set /aw quiet
        addWatch -m persistent /aw
        create /aw/d
        set /aw q
        delete /aw/d
        removewatches -d /aw
        set /aw kept
        removewatches -a /aw
        addWatch -m persistent_recursive /aw
        set /aw r
        removewatches -c /aw
        removewatches /aw
        addWatch /aw/missing
        create /aw/missing
        create /aw/missing/child
        deleteall /aw/missing
        removewatches /aw/missing
        addWatch -m foo /aw
        addWatch /aw /aw
        addWatch
        addWatch -m
        addWatch -q /aw
        get -w /aw
        ls -w /aw
        stat -w /aw
        removewatches -c /aw
        set /aw s
        get -w /aw
        removewatches -d /aw
        ls -w /aw
        get -w /aw
        removewatches -a /aw
        get -w /aw
        removewatches -l /aw
        get -w /aw
        ls -w /aw
        removewatches -d -l /aw
        removewatches -c -l /aw
        removewatches /aw
        removewatches -c /aw
        removewatches -d /aw
        removewatches -p /aw
        removewatches -r /aw
        removewatches
        removewatches bad
        removewatches /none
        set /aw t
        create /aw/e
    ''',
    'delete': '''
        create /d data
        create /d/a
        delete /d
        delete -v 0 /d
        delete -v 1 /d
        delete -v 1 /d/a
        delete -v 0 /d/a
        delete -v 0 /d/a
        delete /d 5
        create /d
        delete -v -1 /d
        delete /d
        delete
        delete -v
        delete -q /d
        delete bad
        delete /d/
        delete /
        delete /zookeeper
        delete /zookeeper/quota
        delete /zookeeper/config
        deleteall /d
        create /d
        create /d/a
        create /d/a/b
        create /d/a/b/c
        create /d/e
        deleteall -b 1 /d
        stat /d
        create /d
        create /d/a
        create /d/b
        create /d/c
        deleteall /d -b 2
        stat /d
        create /d
        create /d/a
        deleteall /d
        stat /d
        deleteall
        deleteall -b x /d
        deleteall -b
        deleteall -q /d
        deleteall bad
        create /d
        create /d/a x world:anyone:r
        create /d/a2
        deleteall /d/a
        create /d/keep x world:anyone:cdrwa
        create /d/keep/b x
        setAcl /d/keep world:anyone:rwca
        deleteall /d/keep
        ls -R /d
        stat /d/keep
        deleteall /zookeeper/quota
        ls -R /zookeeper
        deleteall /none
    ''',
    'acl': '''
        create /a data
        getAcl /a
        getAcl -s /a
        getAcl
        getAcl /none
        getAcl bad
        getAcl -q /a
        setAcl /a world:anyone:cdrwa
        setAcl -s /a world:anyone:rwa
        setAcl -v 2 /a world:anyone:crwa
        setAcl -v 2 /a world:anyone:crwa
        setAcl -s -v 3 /a world:anyone:cdrwa
        setAcl /a auth::cdrwa
        setAcl /a foo:bar:r
        setAcl /a nonsense
        create /nobody x
        setAcl -s /nobody world:anyone:
        getAcl /nobody
        stat /nobody
        setAcl /nobody world:anyone:cdrwa
        delete /nobody
        setAcl /a
        setAcl
        setAcl -v
        setAcl /none world:anyone:cdrwa
        setAcl /none foo:bar:r
        setAcl -v 7 /none world:anyone:cdrwa
        setAcl bad world:anyone:cdrwa
        create /a/b x
        create /a/b/c x
        setAcl -R /a world:anyone:crwa
        getAcl /a/b/c
        stat /a/b/c
        delete /a/b/c
        setAcl -R -v 0 /a/b world:anyone:cdrwa
        setAcl -R /a foo:bar:r
        setAcl -R /none world:anyone:r
        setAcl -R -s /a world:anyone:cdrwa
        addauth
        addauth digest alice:secret
        whoami
        addauth digest bob:pass
        addauth digest alice:secret
        whoami
        create /a/auth data auth::cdrwa
        getAcl /a/auth
        setAcl -s /a world:anyone:r,auth::cdrwa
        getAcl -s /a
        create /a/mine
        setAcl /a digest:alice:9BmBJdd+3hJi7xLcrbtRDiOgxuY=:r
        setAcl /a/b ip:10.0.0.1:cdrwa
        get /a/b
        get -s -w /a/b
        set /a/b x
        ls /a/b
        ls -s /a/b
        stat /a/b
        getAcl /a/b
        create /a/b/new
        delete /a/b/c
        setAcl /a/b world:anyone:cdrwa
        getAllChildrenNumber /a/b
        getAcl /c/digest
        create /ro x world:anyone:r
        getAcl -s /ro
        set /ro y
        setAcl /ro world:anyone:cdrwa
        create /ro/x
        delete /ro
        create /wo x world:anyone:w
        get /wo
        stat /wo
        ls /wo
        getAcl /wo
        addauth digest super:secret
        whoami
        get /wo
        setAcl /wo world:anyone:cdrwa
        set /ro y
        getAcl /c/digest
        deleteall /a
        deleteall /wo
    ''',
    'addauth': '''
        addauth ip 1.2.3.4
        whoami
        addauth digest foo
        whoami
    ''',
    'quota': '''
        create /q data
        listquota /q
        listquota
        listquota /none
        listquota bad
        delquota /q
        delquota
        delquota /none
        delquota bad
        delquota -z /q
        setquota -n 3 /q
        listquota /q
        get -s /zookeeper/quota/q/zookeeper_limits
        get -s /zookeeper/quota/q/zookeeper_stats
        create /q/a 12345
        create /q/b
        create /q/c
        listquota /q
        setquota -n 2 /q
        setquota -b 3 /q
        setquota -N 9 /q
        setquota -B 900 /q
        listquota /q
        setquota -N 4 /q
        create /q/d
        create /q/d/e
        create -e /q/eph
        create -s /q/seq
        create -c /q/con
        create -t 3600000 /q/ttl
        setquota -B 10 /q
        set /q/a 1234567890
        set /q/a 123456
        set /q/a 1
        create /q/x 1234567890
        setquota -B 5 /q
        setquota -N 1 /q
        listquota /q
        delete /q/b
        delete /q/c
        listquota /q
        setquota -n 5 /q/a
        create /q2
        create /q2/a
        create /q2/a/b
        setquota -n 5 /q2/a/b
        setquota -n 5 /q2
        setquota -n 5 /q2/a
        setquota -n 5 /q2/a/b/c
        setquota -n 0 /q2
        setquota -n -1 /q2
        setquota -N 0 /q2
        setquota -b -1 /q2
        setquota -B -1 /q2
        setquota -n x /q2
        setquota -n 1 -b 1 /q2
        setquota /q2
        setquota
        setquota -n
        setquota -n 5
        setquota -z 5 /q2
        setquota -n 5 /none
        setquota -n 5 bad
        setquota -n 5 /zookeeper/quota/q2
        delquota -n /q
        listquota /q
        delquota -b /q
        delquota -N /q
        delquota -B /q
        listquota /q
        delquota -n -b /q
        set /q/a "much longer data than before"
        listquota /q
        ls -R /zookeeper
        delquota /q
        delquota /q2/a/b
        listquota /q
        ls -R /zookeeper
        ls -s /zookeeper/quota
        deleteall /q
        setquota -N 5 /
        listquota /
        delquota /
    ''',
    'config': '''
        config
        config -s
        config -c
        config -w
        config -q
        config x
        get -s /zookeeper/config
        getAcl /zookeeper/config
        reconfig
        reconfig -add
        reconfig -remove 1
        reconfig -s -v 100 -remove 1
        reconfig -v x -remove 1
        reconfig -add server.1=127.0.0.1:2888:3888;2181
        reconfig -members server.1=127.0.0.1:2888:3888;2181
        reconfig -members server.1=127.0.0.1:2888:3888;2181 -add server.2=127.0.0.1:2889:3889;2182
        reconfig -file /none
        reconfig -file /none -members x
        reconfig -file /none -remove 1
        reconfig -q
    ''',
    'sync': '''
        sync /
        sync /none
        sync
        sync bad
        sync /c/
    ''',
    'reconnect': '''
        create -e /gone
        get -w /gone
        stat /gone
        close => state:Closed
        ls / => Not connected
        whoami => Not connected
        close => Not connected
        history => \\d - history\\nNot connected
        connect HOST
        stat /gone
        whoami
        getEphemerals
        ls /c
        create -e /back
        connect
        stat /back
        create -e /back
        stat /back
        addauth nonsense data => state:AuthFailed
        ls / => Not connected
        connect HOST/c
        ls /
        create /new chrooted
        get -w /new
        set /new x
        getAcl /r
        create -e /e2
        getEphemerals
        getEphemerals /e2
        ls -R /
        connect HOST
        get /c/new
        whoami
    ''',
    'afterwards': '''
        ls -R /
        stat /
        stat /c
        getAllChildrenNumber /
        stat /missing-at-the-end
    ''',
}

RECONFIG_SCRIPT = {
    'reconfig': '''
        config -s
        config -c
        reconfig -remove 1
        reconfig -add server.1=127.0.0.1:2888:3888;2181
        reconfig -members server.1=127.0.0.1:2888:3888;2181
        addauth digest super:secret
        reconfig -remove 1
        reconfig -s -add server.1=127.0.0.1:2888:3888;2181
        reconfig -v 1 -members server.1=127.0.0.1:2888:3888;2181
        reconfig -file MEMBERS
        config
        get /missing-at-the-end
        quit => \\Z
    ''',
}

# Words on the command line, and the exit code.
ONE_SHOTS = (
    (('-waitforconnection', '-server', 'HOST', 'ls', '-s', '/shot'), 0),
    (('-waitforconnection', '-server', 'HOST/shot', '-timeout', '9000', 'get', '-s', '/x'), 0),
    (('-waitforconnection', '-r', '-server', 'HOST', 'create', '/shot/x'), 1),
    (('-waitforconnection', '-server', 'HOST', 'create'), 1),
    (('-waitforconnection', '-server', 'HOST', 'addWatch', 'bad'), 1),
    (('-client-configuration', '/none', '-server', 'HOST', 'ls', '/'), 2),
    (('-waitforconnection', '-server', 'HOST', 'foo'), 127),
)
