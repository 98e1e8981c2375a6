import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;

/** HOST PATH: reports what a client notices of a failover; see harness/witnesses.py. */
public class CuratorWitness {
    public static void main(String[] arguments) throws Exception {
        // Retries would hide the failed calls that it reports.
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0])
                .sessionTimeoutMs(30_000).retryPolicy(new RetryNTimes(0, 0)).build();
        client.start();
        client.blockUntilConnected();
        new InterProcessMutex(client, arguments[1] + "/lock").acquire();
        client.getConnectionStateListenable().addListener((unused, state) -> {
            if (!state.isConnected()) System.out.println("disconnected");
        });
        AtomicBoolean isStale = new AtomicBoolean(true);
        Watcher beacon = event -> isStale.set(true);
        while (true) {
            try {
                if (isStale.getAndSet(false)) {
                    int version = client.checkExists().usingWatcher(beacon).forPath("/beacon").getVersion();
                    System.out.println("beacon " + version);
                }
                write(client, arguments[1] + "/log");
            } catch (KeeperException error) {
                System.out.println("failed " + error.code());
                isStale.set(true);
            }
            Thread.sleep(30);
        }
    }

    private static void write(CuratorFramework client, String log) throws Exception {
        CountDownLatch changed = new CountDownLatch(1);
        client.getChildren().usingWatcher((Watcher) event -> changed.countDown()).forPath(log);
        String node = client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(log + "/n");
        changed.await();
        System.out.println("created " + node.substring(node.length() - 10));
        client.delete().forPath(node);
    }
}
