import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.quorum.LeaderZooKeeperServer;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/** A server of Apache's which has nearly used up the numbers of its epoch, as soon as it leads. */
public class LateQuorumPeerMain extends QuorumPeerMain {
    private static final long LATE = 0xfff00000L;

    public static void main(String[] arguments) {
        LateQuorumPeerMain member = new LateQuorumPeerMain();
        Thread watch = new Thread(member::skipNumbers);
        watch.setDaemon(true);
        watch.start();
        try {
            member.initializeAndRun(arguments);
        } catch (Exception failure) {
            throw new IllegalStateException(failure);
        }
    }

    private void skipNumbers() {
        while (true) {
            ZooKeeperServer server = quorumPeer == null ? null : quorumPeer.getActiveServer();
            // Before its first transaction: each that comes later has to be the next.
            if (server instanceof LeaderZooKeeperServer && server.isRunning()) {
                server.setZxid(server.getZxid() | LATE);
                return;
            }
            try {
                Thread.sleep(20);
            } catch (InterruptedException end) {
                return;
            }
        }
    }
}
