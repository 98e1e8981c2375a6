import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.CuratorWatcher;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicInteger;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.data.Id;

/** Takes part in one of Curator's recipes: the same words and lines as those of RecipePeer. */
public final class CuratorPeer {
    private static CuratorFramework client;
    private static String path;
    private static String[] words;

    public static void main(String[] arguments) throws Exception {
        client = CuratorFrameworkFactory.newClient(arguments[0], new RetryNTimes(10, 100));
        client.start();
        path = arguments[2];
        words = java.util.Arrays.copyOfRange(arguments, 3, arguments.length);
        switch (arguments[1]) {
            case "join": join(); break;
            case "members": members(); break;
            case "barrier": barrier(); break;
            case "double": doubleBarrier(); break;
            case "put": put(); break;
            case "take": take(null); break;
            case "work": take(words[2]); break;
            case "count": count(); break;
            case "handover": handover(arguments[0]); break;
            case "own": own(); break;
            default: throw new IllegalArgumentException(arguments[1]);
        }
        say("done");
        client.close();
        System.exit(0);
    }

    private static void say(Object line) {
        System.out.println(line);
        System.out.flush();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static String text(byte[] data) {
        return new String(data, StandardCharsets.UTF_8);
    }

    /** Makes a node for its creator alone, and says who that is to the server. */
    private static void own() throws Exception {
        client.create().withACL(ZooDefs.Ids.CREATOR_ALL_ACL).forPath(path);
        Id owner = client.getACL().forPath(path).get(0).getId();
        say(owner.getScheme() + ":" + owner.getId());
    }

    private static void join() throws Exception {
        GroupMember member = new GroupMember(client, path, words[1], bytes(words[2]));
        member.start();
        while (client.checkExists().forPath(path + "/" + words[1]) == null) Thread.sleep(10);
        say("in");
        System.in.read();
        member.close();
    }

    private static void members() throws Exception {
        GroupMember member = new GroupMember(client, path, "observer", bytes(""));
        member.start();
        while (client.checkExists().forPath(path + "/observer") == null) Thread.sleep(10);
        // The member's cache fills in the background.
        while (!member.getCurrentMembers().keySet().containsAll(client.getChildren().forPath(path))) Thread.sleep(10);
        StringBuilder line = new StringBuilder();
        for (var entry : new TreeMap<>(member.getCurrentMembers()).entrySet()) {
            if (entry.getKey().equals("observer")) continue;
            if (line.length() > 0) line.append(' ');
            line.append(entry.getKey()).append('=').append(text(entry.getValue()));
        }
        say(line);
        member.close();
    }

    private static void barrier() throws Exception {
        say("waits");
        new DistributedBarrier(client, path).waitOnBarrier();
    }

    private static void doubleBarrier() throws Exception {
        int count = Integer.parseInt(words[0]);
        DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, count);
        for (int round = 0; round < Integer.parseInt(words[1]); round++) {
            barrier.enter();
            say("in " + round);
            System.in.read();
            barrier.leave();
            say("out " + round);
            System.in.read();
        }
    }

    private static final QueueSerializer<String> SERIALIZER = new QueueSerializer<>() {
        @Override public byte[] serialize(String item) { return bytes(item); }
        @Override public String deserialize(byte[] data) { return text(data); }
    };

    private static void put() throws Exception {
        if (words[0].equals("curator")) {
            DistributedQueue<String> queue =
                    QueueBuilder.builder(client, null, SERIALIZER, path).buildQueue();
            queue.start();
            for (int at = 1; at < words.length; at++) queue.put(words[at]);
            queue.flushPuts(10, TimeUnit.SECONDS);
            queue.close();
        } else {
            for (int at = 1; at < words.length; at++) {
                new SimpleDistributedQueue(client, path).offer(bytes(words[at]));
            }
        }
    }

    private static void take(String lockPath) throws Exception {
        int count = Integer.parseInt(words[1]);
        if (words[0].equals("simple")) {
            for (int at = 0; at < count; at++) {
                say(text(new SimpleDistributedQueue(client, path).take()));
            }
            return;
        }
        CountDownLatch taken = new CountDownLatch(count);
        QueueConsumer<String> consumer = new QueueConsumer<>() {
            @Override public void consumeMessage(String item) {
                say(item);
                taken.countDown();
            }
            @Override public void stateChanged(CuratorFramework client, ConnectionState state) {}
        };
        QueueBuilder<String> builder = QueueBuilder.builder(client, consumer, SERIALIZER, path);
        if (lockPath != null) builder = builder.lockPath(lockPath);
        DistributedQueue<String> queue = builder.buildQueue();
        queue.start();
        taken.await();
        queue.close();
    }

    private static void count() throws Exception {
        int times = Integer.parseInt(words[1]);
        RetryNTimes retry = new RetryNTimes(100, 5);
        if (words[0].equals("int32")) {
            DistributedAtomicInteger counter = new DistributedAtomicInteger(client, path, retry);
            for (int at = 0; at < times; at++) {
                if (!counter.increment().succeeded()) at--;
            }
            say(counter.get().postValue());
        } else {
            DistributedAtomicLong counter = new DistributedAtomicLong(client, path, retry);
            for (int at = 0; at < times; at++) {
                if (!counter.increment().succeeded()) at--;
            }
            say(counter.get().postValue());
        }
    }

    /** COUNT. Prints two medians in microseconds. */
    private static void handover(String hosts) throws Exception {
        int rounds = Integer.parseInt(words[0]);
        CuratorFramework other = CuratorFrameworkFactory.newClient(hosts, new RetryNTimes(10, 100));
        other.start();
        client.create().forPath(path);
        List<Long> times = new ArrayList<>();
        for (int number = 0; number < rounds; number++) {
            String node = path + "/" + number;
            CountDownLatch created = new CountDownLatch(1);
            client.checkExists().usingWatcher((CuratorWatcher) event -> created.countDown()).forPath(node);
            long start = System.nanoTime();
            other.create().inBackground().forPath(node);
            created.await();
            times.add(System.nanoTime() - start);
        }
        say("notification " + median(times));
        times.clear();
        AtomicLong end = new AtomicLong();
        AtomicBoolean finished = new AtomicBoolean();
        List<Thread> threads = new ArrayList<>();
        for (CuratorFramework session : List.of(client, other)) {
            Thread thread = new Thread(() -> {
                try {
                    InterProcessMutex lock = new InterProcessMutex(session, path + "/lock");
                    for (int round = 0; round < rounds; round++) {
                        lock.acquire();
                        long start = end.getAndSet(0);
                        if (start != 0) times.add(System.nanoTime() - start);
                        while (lock.getParticipantNodes().size() < 2 && !finished.get()) Thread.sleep(1);
                        // The watch of the one who waits is set a moment later.
                        Thread.sleep(3);
                        if (!finished.get()) end.set(System.nanoTime());
                        lock.release();
                    }
                    finished.set(true);
                } catch (Exception error) {
                    throw new IllegalStateException(error);
                }
            });
            thread.start();
            threads.add(thread);
        }
        for (Thread thread : threads) thread.join();
        say("handover " + median(times));
        other.close();
    }

    private static long median(List<Long> nanoseconds) {
        Collections.sort(nanoseconds);
        return nanoseconds.get(nanoseconds.size() / 2) / 1000;
    }
}
