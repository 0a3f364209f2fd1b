import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;
import java.util.concurrent.Executors;
import javax.sql.DataSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.support.TransactionTemplate;

/** Uses the classes of docs/guide/java.md. Its argument is the file of a payload. */
@EnableTransactionManagement
public class Main {
    public static void main(String[] args) throws Exception {
        var db = new DriverManagerDataSource(System.getenv("DATABASE_URL"));
        String json = java.nio.file.Files.readString(java.nio.file.Path.of(args[0]));
        withJdbc(db, json);
        withSpring(db, json);
    }

    static void withJdbc(DataSource db, String json) throws Exception {
        JdbcOrders.place(db, "jdbc", json);
        fails(SQLException.class, "duplicate key", () -> JdbcOrders.place(db, "jdbc", "{}"));
        fails(SQLException.class, "not JSON", () -> JdbcOrders.place(db, "no JSON", "{"));
        try (var tx = db.getConnection()) {
            fails(IllegalStateException.class, "transaction", () -> Postrider.enqueue(tx, "orders", "outside", null, "{}"));
            fails(IllegalStateException.class, "transaction", () -> Postrider.lockKeys(tx, "a"));
            fails(IllegalStateException.class, "transaction", () -> Postrider.isNew(tx, "billing", UUID.randomUUID()));
            tx.setAutoCommit(false);
            Postrider.lockKeys(tx, "a", "b,\"c");
            isLocked(db, "a");
            isLocked(db, "b,\"c");
            Postrider.enqueue(tx, "orders", null, null, json);
            tx.commit();
        }
    }

    static void withSpring(DataSource db, String json) throws Exception {
        var transactions = new JdbcTransactionManager(db);
        try (var context = new AnnotationConfigApplicationContext()) {
            context.registerBean(JdbcTransactionManager.class, () -> transactions);
            context.registerBean(JdbcTemplate.class, () -> new JdbcTemplate(db));
            context.register(Main.class, Messages.class, Shop.class);
            context.refresh();
            var shop = context.getBean(Shop.class);
            var messages = context.getBean(Messages.class);

            shop.place("spring", json);
            fails(DuplicateKeyException.class, "duplicate key", () -> shop.place("spring", "{}"));
            fails(IllegalTransactionStateException.class, "mandatory", () -> messages.enqueue("orders", "outside", null, "{}"));
            new TransactionTemplate(transactions).executeWithoutResult(status -> {
                messages.lockKeys("a", "b");
                isLocked(db, "b");
                messages.enqueue("orders", "rolled back", null, "{}");
                status.setRollbackOnly();
            });

            followsTheCommits(db, json, "jdbc race", () -> JdbcOrders.place(db, "jdbc race", json));
            followsTheCommits(db, json, "spring race", () -> shop.place("spring race", json));

            var id = UUID.randomUUID();
            fails(RuntimeException.class, "not-null", () -> shop.bill(id, null));
            shop.bill(id, "once");
            shop.bill(id, "twice");
        }
    }

    /** Lets place enqueue and then wait for a row. The row's holder enqueues later but commits first, so its message must come first. */
    static void followsTheCommits(DataSource db, String json, String id, Step place) throws Exception {
        try (var threads = Executors.newSingleThreadExecutor(); var tx = db.getConnection(); var sql = tx.createStatement()) {
            sql.execute("INSERT INTO orders VALUES ('" + id + "')");
            tx.setAutoCommit(false);
            sql.execute("DELETE FROM orders WHERE id = '" + id + "'");
            var placed = threads.submit(() -> {
                place.run();
                return null;
            });
            var waiting = "SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";
            while (!placed.isDone() && !sql.executeQuery(waiting).next()) {
                Thread.sleep(10);
            }
            Postrider.enqueue(tx, "orders", id, "order.deleted", json);
            tx.commit();
            placed.get();
        }
    }

    static void isLocked(DataSource db, String key) {
        fails(SQLException.class, "lock timeout", () -> {
            try (Connection other = db.getConnection()) {
                other.setAutoCommit(false);
                other.createStatement().execute("SET lock_timeout = 1");
                Postrider.lockKeys(other, key);
            }
        });
    }

    interface Step {
        void run() throws Exception;
    }

    static void fails(Class<? extends Exception> kind, String words, Step step) {
        try {
            step.run();
        } catch (Exception e) {
            if (kind.isInstance(e) && e.getMessage().contains(words)) {
                return;
            }
            throw new AssertionError("another error than " + words, e);
        }
        throw new AssertionError("no error, want " + words);
    }
}
