import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.Participant;
import org.apache.curator.retry.RetryOneTime;

/** Usage: LatchCandidate HOSTS PATH. Prints the participants once it has joined, and again once it leads. */
public class LatchCandidate {
    public static void main(String[] arguments) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], new RetryOneTime(100))) {
            client.start();
            try (LeaderLatch latch = new LeaderLatch(client, arguments[1], "curator")) {
                latch.start();
                while (latch.getOurPath() == null) Thread.sleep(10);
                report(latch);
                latch.await();
                report(latch);
            }
        }
    }

    private static void report(LeaderLatch latch) throws Exception {
        String ids = latch.getParticipants().stream().map(Participant::getId).collect(Collectors.joining(" "));
        System.out.println(latch.getLeader().getId() + " leads among " + ids);
    }
}
