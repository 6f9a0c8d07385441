// Debian's Hibernate: creates and validates a schema, and uses associations, large objects, HQL and both kinds of locks.
import java.util.Arrays;
import javax.persistence.*;
import org.hibernate.LockOptions;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.StaleObjectStateException;
import org.hibernate.cfg.Configuration;
import org.hibernate.tool.hbm2ddl.SchemaValidator;

public class WithHibernate {
  @Entity(name = "Shelf")
  @org.hibernate.annotations.Proxy(lazy = false)
  public static class Shelf {
    @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
    @Column(unique = true) String name = "maps";
  }

  @Entity(name = "Scan")
  @org.hibernate.annotations.Proxy(lazy = false)
  public static class Scan {
    @Id @GeneratedValue Long id;
    @Version int version;
    @ManyToOne(cascade = CascadeType.ALL) Shelf shelf;
    @Lob byte[] image;
    @Lob String caption;
    int pages;
  }

  public static void main(String[] arguments) {
    Thread.currentThread().setContextClassLoader(WithHibernate.class.getClassLoader());
    Configuration configuration = new Configuration().addAnnotatedClass(Shelf.class).addAnnotatedClass(Scan.class)
        .setProperty("hibernate.connection.url", "jdbc:postgresql://127.0.0.1:" + arguments[0] + "/postgres")
        .setProperty("hibernate.connection.username", "postgres")
        .setProperty("hibernate.dialect", "org.hibernate.dialect.PostgreSQLDialect")
        .setProperty("hibernate.hbm2ddl.auto", "create-drop");
    SessionFactory factory = configuration.buildSessionFactory();
    new SchemaValidator(configuration).validate();
    Session first = factory.openSession();
    first.beginTransaction();
    Shelf shelf = new Shelf();
    Scan scan = null;
    for (int n = 1; n <= 3; n++) {
      scan = new Scan();
      scan.shelf = shelf;
      scan.pages = n;
      scan.image = ("tile " + n).repeat(5000).getBytes();
      scan.caption = "coast " + n;
      first.save(scan);
    }
    first.getTransaction().commit();

    Session second = factory.openSession();
    second.beginTransaction();
    Scan read = (Scan) second.get(Scan.class, scan.id, LockOptions.UPGRADE);
    System.out.println(Arrays.equals(read.image, scan.image) + " " + read.caption + " " + read.shelf.name);
    read.pages = 10;
    String sums = "select h.name, sum(s.pages), max(s.version) from Scan s join s.shelf h group by h.name";
    System.out.println(Arrays.deepToString(second.createQuery(sums).setMaxResults(5).list().toArray()));
    second.getTransaction().commit();

    first.beginTransaction();
    scan.pages = 20;
    try {
      first.flush();
    } catch (StaleObjectStateException stale) {
      System.out.println("stale " + stale.getIdentifier());
    }
    first.getTransaction().rollback();
    second.beginTransaction();
    System.out.println(second.createSQLQuery("SELECT sum(lo_unlink(oid)) FROM pg_largeobject_metadata").list());
    second.getTransaction().commit();
    first.close();
    second.close();
    factory.close();
  }
}
