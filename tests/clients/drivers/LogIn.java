// Logs in by JDBC and says how that went: LogIn PORT USER PASSWORD [USER PASSWORD …]. Behind each answer is a zero byte.
import java.sql.*;

public class LogIn {
  public static void main(String[] words) {
    String url = "jdbc:postgresql://127.0.0.1:" + words[0] + "/postgres";
    for (int i = 1; i < words.length; i += 2) {
      try (Connection db = DriverManager.getConnection(url, words[i], words[i + 1]);
           ResultSet result = db.createStatement().executeQuery("SELECT current_user")) {
        result.next();
        System.out.print(result.getString(1) + "\0");
      } catch (SQLException error) {
        System.out.print(error.getSQLState() + " " + error.getMessage() + "\0");
      }
    }
  }
}
