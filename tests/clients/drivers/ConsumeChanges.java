// Prints the ID of each inserted row, and confirms each message. Arguments: port, slot, and the number of rows.
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.sql.DriverManager;
import org.postgresql.PGConnection;
import org.postgresql.replication.PGReplicationStream;

public class ConsumeChanges {
  public static void main(String[] args) throws Exception {
    String url = "jdbc:postgresql://127.0.0.1:" + args[0]
        + "/postgres?user=postgres&replication=database&preferQueryMode=simple&assumeMinServerVersion=10";
    PGReplicationStream stream = DriverManager.getConnection(url).unwrap(PGConnection.class).getReplicationAPI()
        .replicationStream().logical().withSlotName(args[1]).withSlotOption("proto_version", 1)
        .withSlotOption("publication_names", "p").start();
    for (int left = Integer.parseInt(args[2]); left > 0;) {
      ByteBuffer message = stream.read();
      if (message.get(0) == 'I') {
        System.out.println(StandardCharsets.UTF_8.decode(message.position(13)));
        left--;
      }
      stream.setFlushedLSN(stream.getLastReceiveLSN());
      stream.forceUpdateStatus();
    }
  }
}
