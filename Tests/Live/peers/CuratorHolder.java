import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;

/** For each line "HOST PATH TIMEOUT", holds a lock and prints the monotonic time at which Curator withdraws it. */
public class CuratorHolder {
    public static void main(String[] arguments) throws Exception {
        Scanner input = new Scanner(System.in);
        while (input.hasNext()) {
            String host = input.next();
            String path = input.next();
            CuratorFramework client = CuratorFrameworkFactory.builder().connectString(host)
                    .sessionTimeoutMs(input.nextInt()).retryPolicy(new RetryOneTime(100)).build();
            CountDownLatch withdrawn = new CountDownLatch(1);
            client.start();
            new InterProcessMutex(client, path).acquire();
            client.getConnectionStateListenable().addListener((unused, state) -> {
                if (!state.isConnected()) withdrawn.countDown();
            });
            System.out.println("held");
            withdrawn.await();
            System.out.println(System.nanoTime() / 1e9);
            client.close();
        }
    }
}
