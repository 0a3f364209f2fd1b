// A consumer with KafkaJS. At the message STOP_ID it waits at the point STOP_AT, until the test kills it.
import { Kafka, logLevel } from 'kafkajs';
import pg from 'pg';
import { fromKafka, once } from 'postrider';

const { BROKER, TOPIC, GROUP, DATABASE_URL, STOP_ID, STOP_AT } = process.env;
// A broker that has stalled is no coordinator for a while.
const patience = 300_000;
const retry = { retries: 300, maxRetryTime: 1000 };

async function reach(point, message) {
  if (point !== STOP_AT || message.id !== STOP_ID) return;
  console.log(`waiting at ${point}`);
  await new Promise(() => {});
}

const tx = new pg.Client({ connectionString: DATABASE_URL });
await tx.connect();
const kafka = new Kafka({ brokers: [BROKER], logLevel: logLevel.WARN, connectionTimeout: patience, requestTimeout: patience, retry });
const consumer = kafka.consumer({ groupId: GROUP, sessionTimeout: patience, rebalanceTimeout: patience, retry });
await consumer.connect();
await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
await consumer.run({
  autoCommit: false,
  async eachMessage(delivery) {
    const m = fromKafka(delivery);
    console.log(`received ${m.id}`);
    await tx.query('BEGIN');
    await once(tx, 'billing', m, async () => {
      await tx.query(
        `INSERT INTO effects (language, id, topic, key, type, content_type, headers, payload)
         VALUES ('node', $1, $2, $3, $4, $5, $6, $7)`,
        [m.id, m.topic, m.key, m.type, m.contentType, JSON.stringify(m.headers), m.payload]);
      await reach('handler', m);
    });
    await tx.query('COMMIT');
    await reach('offset', m);
    await consumer.commitOffsets([{ topic: TOPIC, partition: delivery.partition, offset: String(Number(delivery.message.offset) + 1) }]);
  },
});
