import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/**
 * java|curator HOST PATH [USER:PASSWORD]: watches nodes below PATH, and prints each event.
 * Curator also has a persistent watch, so it restores its watches with setWatches2.
 */
public class ReconnectingWatcher {
    public static void main(String[] arguments) throws Exception {
        Watcher printer = event -> {
            if (event.getPath() != null) System.out.println("event " + event.getType() + " " + event.getPath());
        };
        byte[] login = arguments.length > 3 ? arguments[3].getBytes() : null;
        if (arguments[0].equals("curator")) {
            watchWithCurator(arguments[1], arguments[2], login, printer);
        } else {
            watch(arguments[1], arguments[2], login, printer);
        }
        System.out.println("watching");
        new CountDownLatch(1).await();
    }

    private static void watch(String host, String path, byte[] login, Watcher printer) throws Exception {
        ZooKeeper client = new ZooKeeper(host, 40_000, event -> { });
        if (login != null) client.addAuthInfo("digest", login);
        for (String name : List.of("/changed", "/deleted")) client.getData(path + name, printer, null);
        client.exists(path + "/created", printer);
        client.getChildren(path, printer);
    }

    private static void watchWithCurator(String host, String path, byte[] login, Watcher printer) throws Exception {
        CuratorFrameworkFactory.Builder builder =
                CuratorFrameworkFactory.builder().connectString(host).retryPolicy(new RetryForever(100));
        if (login != null) builder.authorization("digest", login);
        CuratorFramework client = builder.build();
        client.start();
        for (String name : List.of("/changed", "/deleted")) client.getData().usingWatcher(printer).forPath(path + name);
        client.checkExists().usingWatcher(printer).forPath(path + "/created");
        client.getChildren().usingWatcher(printer).forPath(path);
        client.watchers().add().withMode(AddWatchMode.PERSISTENT).usingWatcher(printer).forPath(path + "/unused");
    }
}
