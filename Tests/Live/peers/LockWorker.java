import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** As contend() of lock_worker.py, with Curator: HOSTS PATH FOLDER ROUNDS. */
public class LockWorker {
    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework client, String path) {
            super(client, path);
        }

        String node() {
            return getLockPath();
        }
    }

    public static void main(String[] words) throws Exception {
        CuratorFramework client =
                CuratorFrameworkFactory.newClient(words[0], 10_000, 10_000, new RetryForever(20));
        client.start();
        Mutex lock = new Mutex(client, words[1]);
        Path folder = Path.of(words[2]);
        for (int round = Integer.parseInt(words[3]); round > 0; round--) {
            lock.acquire();
            try {
                section(folder, client.checkExists().forPath(lock.node()).getCzxid());
            } finally {
                lock.release();
            }
        }
        client.close();
        System.out.println("done");
    }

    static void section(Path folder, long token) throws Exception {
        try {
            Files.createFile(folder.resolve("inside"));
        } catch (FileAlreadyExistsException inside) {
            addLine(folder.resolve("clashes"), token);
            return;
        }
        addLine(folder.resolve("tokens"), token);
        Thread.sleep(2);
        Files.delete(folder.resolve("inside"));
    }

    static void addLine(Path path, long token) throws Exception {
        Files.writeString(path, token + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }
}
