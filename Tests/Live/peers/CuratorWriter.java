import java.util.Scanner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;

/** HOSTS: runs each line `create [-e] PATH` once, and answers as `aviary shell` does. */
public class CuratorWriter {
    public static void main(String[] arguments) throws Exception {
        // The tracker would move the client to the plaintext ports in the members' lines.
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0]).ensembleTracker(false)
                .retryPolicy(new RetryNTimes(0, 0)).build();
        client.start();
        client.blockUntilConnected();
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            String[] words = input.nextLine().split(" ");
            CreateMode mode = words[1].equals("-e") ? CreateMode.EPHEMERAL : CreateMode.PERSISTENT;
            try {
                System.out.println("Created " + client.create().withMode(mode).forPath(words[words.length - 1]));
            } catch (KeeperException error) {
                System.out.println("KeeperErrorCode = " + error.code());
            }
        }
        client.close();
    }
}
