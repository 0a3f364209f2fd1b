// Receives N messages from each queue with the AWS SDK, and prints what fromSqs makes of them.
import { SQS } from '@aws-sdk/client-sqs';
import { fromSqs } from 'postrider';

const sqs = new SQS({ useQueueUrlAsEndpoint: false });
const [n, ...queues] = process.argv.slice(2);
const all = {};
for (const queue of queues) {
  const { QueueUrl } = await sqs.getQueueUrl({ QueueName: queue });
  const got = (all[queue] = {});
  while (Object.keys(got).length < Number(n)) {
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 1, MessageAttributeNames: ['All'] });
    for (const m of Messages.map((delivery) => fromSqs(delivery))) got[m.id] = { ...m, payload: m.payload.toString('base64') };
  }
}
console.log(JSON.stringify(all));
