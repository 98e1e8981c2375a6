import java.util.Scanner;
import java.util.concurrent.Semaphore;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** HOSTS: runs the lines that writer.py takes, and `lock PATH`, which holds that lock from then on. */
public class CuratorWriter {
    public static void main(String[] arguments) throws Exception {
        // Retries would hide the failed calls that it reports.
        CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], new RetryNTimes(0, 0));
        client.start();
        client.blockUntilConnected();
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            String[] words = input.nextLine().split(" ");
            if (words[0].equals("pipeline")) {
                pipeline(client.getZookeeperClient().getZooKeeper(), Integer.parseInt(words[1]),
                        Integer.parseInt(words[2]), words[3]);
                continue;
            }
            if (words[0].equals("lock")) {
                new InterProcessMutex(client, words[1]).acquire();
                long session = client.getZookeeperClient().getZooKeeper().getSessionId();
                System.out.println("Locked " + client.getChildren().forPath(words[1]).get(0) + " " + session);
                continue;
            }
            CreateMode mode = words[1].equals("-e") ? CreateMode.EPHEMERAL : CreateMode.PERSISTENT;
            try {
                System.out.println("Created " + client.create().withMode(mode).forPath(words[words.length - 1]));
            } catch (KeeperException error) {
                System.out.println("KeeperErrorCode = " + error.code());
            }
        }
        client.close();
    }

    private static void pipeline(ZooKeeper zk, int window, int count, String prefix) throws InterruptedException {
        Semaphore slots = new Semaphore(window);
        StringBuffer failed = new StringBuffer("Failed:");
        for (int number = 0; number < count; number++) {
            slots.acquire();
            zk.create(prefix + number, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT,
                    (code, path, context, name) -> {
                        if (code != 0) failed.append(" ").append(context);
                        slots.release();
                    }, number);
        }
        slots.acquire(window);
        System.out.println(failed);
    }
}
