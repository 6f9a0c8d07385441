// JDBC: batches, portals with a fetch size, savepoints, updatable results, COPY, and DatabaseMetaData.
import java.io.StringReader;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.sql.*;
import java.util.Arrays;
import java.util.UUID;
import org.postgresql.PGConnection;
import org.postgresql.copy.CopyManager;

public class WithJdbc {
  static void check(String what, Object got, Object wanted) {
    if (!String.valueOf(got).equals(String.valueOf(wanted))) {
      throw new AssertionError(what + ": got " + got + ", not " + wanted);
    }
  }

  // The named columns of all rows.
  static String rows(ResultSet result, String... columns) throws SQLException {
    StringBuilder out = new StringBuilder();
    while (result.next()) {
      for (String column : columns) out.append(result.getString(column)).append(' ');
      out.append("; ");
    }
    return out.toString();
  }

  static void values(Connection db) throws SQLException {
    PreparedStatement insert = db.prepareStatement("INSERT INTO with_jdbc VALUES (?, ?, ?, ?, ?, ?)");
    for (int i = 1; i <= 30; i++) {
      insert.setInt(1, i);
      insert.setString(2, "n" + i);
      insert.setTimestamp(3, Timestamp.valueOf("2021-01-01 12:00:00.123"));
      insert.setBigDecimal(4, new BigDecimal("12.30"));
      insert.setArray(5, db.createArrayOf("int4", new Integer[] {1, 2, null}));
      insert.setObject(6, new UUID(0, 5));
      insert.addBatch();
    }
    check("batch", insert.executeBatch().length, 30);
    PreparedStatement select = db.prepareStatement("SELECT * FROM with_jdbc WHERE id = ?");
    for (int i = 1; i < 8; i++) {  // prepared on the server from the fifth time on, and then in binary format
      select.setInt(1, i);
      ResultSet row = select.executeQuery();
      row.next();
      check("row", row.getString(2) + row.getTimestamp(3) + row.getBigDecimal(4) + row.getObject(6),
            "n" + i + "2021-01-01 12:00:00.12312.3000000000-0000-0000-0000-000000000005");
      check("array", Arrays.toString((Object[]) row.getArray(5).getArray()), "[1, 2, null]");
    }
  }

  static void transactions(Connection db, Statement statement) throws SQLException {
    db.setAutoCommit(false);
    Statement inPieces = db.createStatement();
    inPieces.setFetchSize(7);
    ResultSet ids = inPieces.executeQuery("SELECT id FROM with_jdbc");
    int count = 0;
    while (ids.next()) count++;
    check("rows in pieces", count, 30);
    Savepoint savepoint = db.setSavepoint("here");
    try {
      statement.executeUpdate("INSERT INTO with_jdbc (id) VALUES (1)");
      throw new AssertionError("a duplicate key was accepted");
    } catch (SQLException error) {
      check("error", error.getSQLState(), "23505");
      db.rollback(savepoint);
    }
    ResultSet row = db.createStatement(ResultSet.TYPE_SCROLL_SENSITIVE, ResultSet.CONCUR_UPDATABLE)
                        .executeQuery("SELECT id, n FROM with_jdbc WHERE id = 3");
    row.next();
    row.updateString(2, "changed");
    row.updateRow();
    db.commit();
    db.setAutoCommit(true);
    check("updated", rows(statement.executeQuery("SELECT n FROM with_jdbc WHERE id = 3"), "n"), "changed ; ");
  }

  static void metadata(DatabaseMetaData data) throws SQLException {
    check("tables", rows(data.getTables(null, "public", "with\\_jdbc%", new String[] {"TABLE"}), "TABLE_NAME"),
          "with_jdbc ; with_jdbc_2 ; ");
    ResultSet columns = data.getColumns(null, "public", "with\\_jdbc\\_2", "%");
    check("columns", rows(columns, "COLUMN_NAME", "TYPE_NAME", "IS_NULLABLE"),
          "a int4 NO ; b int4 NO ; c varchar YES ; ");
    check("key", rows(data.getPrimaryKeys(null, "public", "with_jdbc_2"), "COLUMN_NAME", "KEY_SEQ", "PK_NAME"),
          "b 1 with_jdbc_2_pkey ; a 2 with_jdbc_2_pkey ; ");
    ResultSet indexes = data.getIndexInfo(null, "public", "with_jdbc_2", true, false);
    check("index", rows(indexes, "INDEX_NAME", "COLUMN_NAME", "ASC_OR_DESC"),
          "with_jdbc_2_pkey b A ; with_jdbc_2_pkey a A ; ");
    check("foreign keys", rows(data.getImportedKeys(null, "public", "with_jdbc"), "PKTABLE_NAME"), "");
    check("schemas", rows(data.getSchemas(null, "public"), "TABLE_SCHEM"), "public ; ");
    check("types", data.getTypeInfo().next(), true);
  }

  public static void main(String[] arguments) throws Exception {
    String place = "jdbc:postgresql://127.0.0.1:" + arguments[0] + "/postgres?user=postgres";
    Connection db = DriverManager.getConnection(place);
    Statement statement = db.createStatement();
    statement.executeUpdate(
        "CREATE TABLE with_jdbc (id int PRIMARY KEY, n varchar(20), t timestamp, num numeric(10,2), a int[], u uuid)");
    statement.executeUpdate("CREATE TABLE with_jdbc_2 (a int, b int, c varchar(9), PRIMARY KEY (b, a))");
    values(db);
    transactions(db, statement);
    StringWriter out = new StringWriter();
    CopyManager copy = db.unwrap(PGConnection.class).getCopyAPI();
    check("copied in", copy.copyIn("COPY with_jdbc_2 FROM STDIN", new StringReader("1\t2\tx\n")), 1);
    copy.copyOut("COPY with_jdbc_2 TO STDOUT (FORMAT csv)", out);
    check("copied out", out, "1,2,x\n");
    metadata(db.getMetaData());
    db.close();
  }
}
