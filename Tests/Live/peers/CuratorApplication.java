import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.RetryPolicy;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreMutex;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

/** HOSTS NAME VALUE: an application with Curator's default ACL; see harness/applications.py. */
public final class CuratorApplication {
    private static final RetryPolicy RETRY = new RetryNTimes(600, 100);
    private static final long TTL_MILLISECONDS = 3_600_000;
    private static CuratorFramework client;
    private static String node;
    private static byte[] value;

    public static void main(String[] arguments) {
        try {
            run(arguments);
        } catch (Exception error) {
            // The client's threads would keep the process alive.
            error.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private static void run(String[] arguments) throws Exception {
        node = "/" + arguments[1];
        value = arguments[2].getBytes(StandardCharsets.UTF_8);
        client = CuratorFrameworkFactory.newClient(arguments[0], RETRY);
        AtomicInteger disconnects = new AtomicInteger();
        client.getConnectionStateListenable().addListener((unused, state) -> {
            if (!state.isConnected()) disconnects.incrementAndGet();
        });
        client.start();

        new InterProcessMutex(client, "/lock").acquire();
        client.create().creatingParentsIfNeeded().withMode(CreateMode.EPHEMERAL).forPath(node + "/ephemeral", value);
        System.out.println("started");

        Scanner input = new Scanner(System.in);
        while (input.hasNext()) {
            String order = input.next();
            roundTrip();
            if (order.equals("work")) {
                write();
                coordinate();
                // LeaderLatch deletes its node in the background.
                roundTrip();
                System.out.println("worked");
            } else {
                long session = client.getZookeeperClient().getZooKeeper().getSessionId();
                System.out.println("state " + session + " " + disconnects.get());
            }
        }
    }

    private static void roundTrip() throws Exception {
        client.checkExists().forPath("/");
    }

    private static void write() throws Exception {
        try (CuratorCache cache = CuratorCache.build(client, node)) {
            CountDownLatch loaded = new CountDownLatch(1);
            CountDownLatch changed = new CountDownLatch(1);
            cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(loaded::countDown)
                    .forChanges((before, after) -> changed.countDown()).build());
            cache.start();
            loaded.await();
            client.transaction().forOperations(
                    client.transactionOp().setData().forPath(node, value),
                    client.transactionOp().create().withMode(CreateMode.PERSISTENT_SEQUENTIAL)
                            .forPath(node + "/entry-", value));
            changed.await();
        }
        client.create().withTtl(TTL_MILLISECONDS).creatingParentContainersIfNeeded()
                .withMode(CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL).forPath("/leases/lease-", value);
    }

    private static void coordinate() throws Exception {
        InterProcessLock[] locks = {
            new InterProcessReadWriteLock(client, "/shared-lock").writeLock(),
            new InterProcessSemaphoreMutex(client, "/semaphore"),
        };
        for (InterProcessLock lock : locks) {
            lock.acquire();
            lock.release();
        }
        try (LeaderLatch latch = new LeaderLatch(client, "/election")) {
            latch.start();
            latch.await();
            require(new DistributedAtomicLong(client, "/counter", RETRY).increment().succeeded(), "the counter");
        }

        SimpleDistributedQueue queue = new SimpleDistributedQueue(client, "/queue");
        queue.offer(value);
        require(Arrays.equals(value, queue.take()), "the queue");
        DistributedBarrier barrier = new DistributedBarrier(client, "/barrier");
        barrier.setBarrier();
        barrier.removeBarrier();
    }

    private static void require(boolean condition, String recipe) {
        if (!condition) throw new IllegalStateException(recipe + " failed");
    }
}
