// Sends ten pending rows once a second.
import { setTimeout } from 'node:timers/promises';
import { SQS } from '@aws-sdk/client-sqs';
import { inTransaction } from './db.js';

const sqs = new SQS();
const { QueueUrl } = await sqs.getQueueUrl({ QueueName: process.env.QUEUE });
for (;;) {
  await inTransaction(async (db) => {
    const { rows } = await db.query("SELECT * FROM outbox WHERE status = 'pending' ORDER BY created_at LIMIT 10 FOR UPDATE SKIP LOCKED");
    for (const row of rows) {
      const EventType = { DataType: 'String', StringValue: row.event_type };
      await sqs.sendMessage({ QueueUrl, MessageBody: JSON.stringify(row.payload), MessageAttributes: { EventType } });
      await db.query("UPDATE outbox SET status = 'sent', sent_at = now() WHERE id = $1", [row.id]);
    }
  });
  await setTimeout(Number(process.env.PAUSE_MS ?? 1000));
}
