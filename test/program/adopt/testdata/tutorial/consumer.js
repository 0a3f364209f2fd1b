// Stores each order once, and notes each message in a log file.
import { appendFileSync } from 'node:fs';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { SQS } from '@aws-sdk/client-sqs';

const sqs = new SQS();
const dynamo = new DynamoDB();
const TableName = process.env.QUEUE;
const { QueueUrl } = await sqs.getQueueUrl({ QueueName: process.env.QUEUE });
await dynamo.createTable({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [{ AttributeName: 'orderId', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'orderId', AttributeType: 'S' }],
});

async function store(order) {
  try {
    await dynamo.putItem({ TableName, Item: { orderId: { S: order.orderId } }, ConditionExpression: 'attribute_not_exists(orderId)' });
  } catch (err) {
    if (err.name !== 'ConditionalCheckFailedException') throw err;
  }
}

for (;;) {
  const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20, MaxNumberOfMessages: 10, MessageAttributeNames: ['All'] });
  for (const { Body, MessageAttributes: attributes } of Messages) {
    const order = JSON.parse(Body);
    await store(order);
    appendFileSync(process.env.LOG, JSON.stringify({ order, attributes }) + '\n');
  }
  if (Messages.length > 0) {
    await sqs.deleteMessageBatch({ QueueUrl, Entries: Messages.map(({ ReceiptHandle }, i) => ({ Id: `${i}`, ReceiptHandle })) });
  }
}
