import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Reads a number from each line, sends so many messages to Kafka, and prints the nanoseconds.
 * The arguments are host, port, user and name of the database, the broker, and the topic.
 */
public class Engine {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        Map<String, Object> settings = Map.of("bootstrap.servers", args[4], "acks", "all", "batch.size", 256 << 10);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (var lines = new Scanner(System.in); lines.hasNextInt(); ) {
                System.out.println(drain(args, producer, lines.nextInt()));
            }
        }
        System.exit(0);
    }

    static long drain(String[] args, KafkaProducer<String, String> producer, int messages) throws Exception {
        var left = new CountDownLatch(messages);
        var begun = new AtomicLong();
        var builder = DebeziumEngine.create(Connect.class).using(settings(args)).using((ok, text, error) -> {
            if (!ok && left.getCount() > 0) fail(new Exception(text, error));
        }).notifying((events, committer) -> {
            for (var event : events) {
                if (begun.get() == 0) begun.set(System.nanoTime());
                var from = event.value();
                var to = new ProducerRecord<>(from.topic(), (String) from.key(), (String) from.value());
                to.headers().add("id", from.headers().lastWithName("id").value().toString().getBytes(StandardCharsets.UTF_8));
                // Like Kafka Connect, it reads on without waiting for the answer.
                producer.send(to, (stored, error) -> {
                    if (error != null) fail(error);
                    left.countDown();
                });
                committer.markProcessed(event);
            }
            committer.markBatchFinished();
        });
        try (var engine = builder.build()) {
            new Thread(engine).start();
            if (!left.await(5, TimeUnit.MINUTES)) fail(new Exception(left.getCount() + " messages are missing"));
            return System.nanoTime() - begun.get();
        }
    }

    static Properties settings(String[] args) {
        var p = new Properties();
        p.putAll(Map.of("database.hostname", args[0], "database.port", args[1], "database.user", args[2], "database.dbname", args[3],
            "database.password", System.getenv("PGPASSWORD")));
        p.putAll(Map.of("name", "bench", "topic.prefix", "bench", "connector.class", "io.debezium.connector.postgresql.PostgresConnector",
            "plugin.name", "pgoutput", "publication.name", "debezium", "slot.drop.on.stop", "true", "snapshot.mode", "no_data",
            "table.include.list", "public.outbox", "offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore"));
        p.putAll(Map.of("transforms", "outbox", "transforms.outbox.type", "io.debezium.transforms.outbox.EventRouter",
            "transforms.outbox.route.topic.replacement", args[5]));
        // With the default of 500 ms, the last batch would wait for that long.
        p.putAll(Map.of("poll.interval.ms", "10", "max.batch.size", "8192", "max.queue.size", "32768", "extended.headers.enabled", "false"));
        return p;
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
