// The billing service. It books each message once, however often SQS delivers it.
import { setTimeout as sleep } from 'node:timers/promises';
import { fromSqs, once, transaction } from 'postrider';
import { pool } from './database.js';
import { cancelled, created } from './events.js';
import { queueName, sqs } from './sqs.js';

// The effect. It makes all its changes with tx, so they commit together with the inbox's record.
async function book(tx, message) {
  const [event, sign] = message.type === cancelled.type ? [cancelled, -1] : [created, 1];
  const order = await event.decode(message); // throws for an unknown type, so that it is not lost
  await tx.query('INSERT INTO ledger (order_id, customer, cents) VALUES ($1, $2, $3)',
    [order.id, order.customer, sign * order.amountCents]);
}

async function handle(delivery) {
  const receipt = { QueueUrl, ReceiptHandle: delivery.ReceiptHandle };
  try {
    const message = fromSqs(delivery);
    const isNew = await transaction(pool, (tx) => once(tx, 'billing', message, book));
    console.log(`${isNew ? 'handled' : 'skipped a duplicate of'} ${message.type} ${message.key}`);
  } catch (err) {
    // Backoff: SQS delivers the message again after 1, 2, 4, … seconds. In the end it is a dead letter.
    const attempt = Number(delivery.Attributes.ApproximateReceiveCount);
    console.error(`attempt ${attempt} of SQS message ${delivery.MessageId} failed: ${err.message}`);
    await sqs.changeMessageVisibility({ ...receipt, VisibilityTimeout: Math.min(2 ** (attempt - 1), 900) });
    return;
  }
  // Only after the commit. After a crash at this line the message comes again, and the inbox skips it.
  await sqs.deleteMessage(receipt);
}

// Finish the running receive and its message, then end.
let running = true;
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => (running = false));

const { QueueUrl } = await sqs.getQueueUrl({ QueueName: queueName });
console.log(`receiving from ${queueName}`);
while (running) {
  try {
    // Receive nothing while the database is unavailable: each delivery counts towards a dead letter.
    await pool.query('SELECT 1');
    const { Messages = [] } = await sqs.receiveMessage({
      QueueUrl,
      // SQS holds back the later messages of a key until this one is deleted. That keeps the order.
      MaxNumberOfMessages: 1,
      WaitTimeSeconds: 5,
      MessageAttributeNames: ['All'],
      MessageSystemAttributeNames: ['All'],
    });
    for (const delivery of Messages) await handle(delivery);
  } catch (err) {
    console.error(`trying again in a second: ${err.message || err.code}`);
    await sleep(1000);
  }
}
await pool.end();
