// Turns what brokers deliver into messages. docs/reference/messages.md has the rules.

import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { formatUuid, type Message, refuse } from './message.js';

type Bytes = string | Uint8Array | null | undefined;

/** A message of ReceiveMessage, or a record of a Lambda event. */
type SqsMessage =
  | {
      MessageId?: string | undefined;
      Body?: string | undefined;
      MessageAttributes?: object | undefined;
      Attributes?: object | undefined;
    }
  | { messageId: string; body: string; messageAttributes?: object; attributes?: object };

// SQS, Lambda and SNS each have their own names.
interface Attribute {
  StringValue?: string;
  BinaryValue?: Bytes;
  stringValue?: string;
  binaryValue?: string;
  Type?: string;
  Value?: string;
}
interface Delivery {
  id?: string;
  body?: string;
  attributes?: Record<string, Attribute>;
  system?: { MessageGroupId?: string };
}
interface Envelope {
  Type?: string;
  TopicArn?: string;
  MessageId?: string;
  Message?: string;
  MessageAttributes?: Record<string, Attribute>;
}

/**
 * Decodes a message of SQS, also from Lambda or in the envelope of SNS. Ask SQS for all message
 * attributes. A message without postrider-id is refused, unless `foreign` is set: then its id is
 * that of SQS or SNS, and its topic is `queue`.
 */
export function fromSqs(message: SqsMessage, options: { foreign?: boolean; queue?: string } = {}): Message {
  const m = message as Record<string, unknown>;
  const given = {
    id: m.MessageId ?? m.messageId,
    body: m.Body ?? m.body,
    attributes: m.MessageAttributes ?? m.messageAttributes,
    system: m.Attributes ?? m.attributes,
  };
  const { id = '', body = '', attributes, system } = unwrap(given as Delivery);
  const values = new Map(
    Object.entries(attributes ?? {}).map(([name, a]) => {
      const encoded = a.binaryValue ?? (a.Type?.startsWith('Binary') ? a.Value : undefined);
      return [
        name,
        textOf(encoded ? base64(encoded, name) : (a.StringValue ?? a.stringValue ?? a.Value ?? a.BinaryValue)),
      ];
    }),
  );
  const encoding = values.get('postrider-encoding') ?? 'raw';
  values.delete('postrider-encoding');
  if (!['raw', 'base64', 'empty'].includes(encoding)) refuse(`postrider-encoding ${encoding} is not known`);
  const decoded = decode(
    encoding === 'base64' ? base64(body, 'the body') : Buffer.from(encoding === 'raw' ? body : ''),
    values,
    false,
  );
  if (!decoded.id) {
    if (!options.foreign || !id)
      refuse(
        "the message has no postrider-id: receive with MessageAttributeNames: ['All']; for the messages of other programs, set foreign",
      );
    decoded.id = parseId(id) ?? derivedId('b7a4c2d15d0e5f0a9a546f1a5f3d3c11', id);
    decoded.key ||= system?.MessageGroupId ?? '';
  }
  return { ...decoded, topic: decoded.topic || (options.queue ?? '') };
}

/** Returns the message in an envelope of SNS, or else the delivery. */
function unwrap(delivery: Delivery): Delivery {
  if (delivery.attributes?.['postrider-id']) return delivery;
  const e = parseJson(delivery.body ?? '') as Envelope | undefined;
  refuseEvent(e);
  if (!e?.TopicArn || !e.MessageId || typeof e.Message !== 'string') return delivery;
  if (e.Type !== 'Notification') refuse(`the body is SNS's ${e.Type}, not a message`);
  if (!e.MessageAttributes?.['postrider-id']) refuseEvent(parseJson(e.Message));
  return { id: e.MessageId, body: e.Message, attributes: e.MessageAttributes, system: delivery.system };
}

function refuseEvent(body: unknown): void {
  const event = body as { detail?: { metadata?: { postrider_id?: string } } } | undefined;
  if (event?.detail?.metadata?.postrider_id)
    refuse('the body is an event of EventBridge: take the id from detail.metadata.postrider_id');
}

/** What `eachMessage` gets, in KafkaJS and in Confluent's client. */
interface KafkaDelivery {
  topic: string;
  partition: number;
  message: {
    offset: string | number;
    key?: Bytes;
    value: Bytes;
    headers?: Record<string, Bytes | Bytes[]> | undefined;
  };
}

/**
 * Decodes a record of Kafka. Another program's record takes its id from the header `idHeader`, or
 * else from topic, partition and offset.
 */
export function fromKafka({ topic, partition, message }: KafkaDelivery, options: { idHeader?: string } = {}): Message {
  if (!message) refuse('fromKafka takes { topic, partition, message }, the whole argument of eachMessage');
  const values = new Map(
    Object.entries(message.headers ?? {}).map(([name, value]) => [name, textOf([value].flat().at(-1))]),
  );
  const decoded = decode(Buffer.from(message.value ?? ''), values, true);
  if (!decoded.id) {
    const debezium = topic.startsWith('outbox.event.') ? parseId(values.get('id') ?? '') : undefined;
    const own = options.idHeader ? values.get(options.idHeader) : debezium;
    decoded.id =
      parseId(own ?? '') ??
      derivedId(
        '4f6f0c580f0e5b6e9d8d6d0b4a7f2c61',
        own ? `${topic}:${own}` : `${topic}/${partition}/${message.offset}`,
      );
  }
  return { ...decoded, topic: decoded.topic || topic, key: decoded.key || textOf(message.key) };
}

export const fieldNames = ['postrider-topic', 'postrider-key', 'EventType', 'content-type', 'postrider-headers'];

/** Makes a message of a payload and its named values. With `suffixes`, NAME-base64 stands for NAME. */
export function decode(payload: Buffer, values: Map<string, string>, suffixes: boolean): Message {
  const take = (name: string): string | undefined => {
    const [plain, encoded] = [values.get(name), suffixes ? values.get(`${name}-base64`) : undefined];
    values.delete(name);
    if (encoded === undefined) return plain;
    values.delete(`${name}-base64`);
    return base64(encoded, `${name}-base64`).toString();
  };
  const given = take('postrider-id');
  const id = given === undefined ? '' : (parseId(given) ?? refuse('postrider-id is not a UUID'));
  const [topic = '', key = '', type = '', contentType = '', packed] = fieldNames.map(take);
  const headers = packed === undefined ? Object.fromEntries(values) : parseJson(packed);
  if (
    !headers ||
    typeof headers !== 'object' ||
    Array.isArray(headers) ||
    Object.values(headers).some((value) => typeof value !== 'string')
  ) {
    refuse('postrider-headers is not a JSON object of strings');
  }
  if ('ExtendedPayloadSize' in headers || 'SQSLargePayloadSize' in headers)
    refuse('the payload is in S3, and this package does not fetch it');
  return { id, topic, key, type, headers: headers as Record<string, string>, payload, contentType };
}

/** Accepts the spellings that Go's inbox accepts, so that both store the same id. */
export function parseId(text: string): string | undefined {
  const bare = text.replace(
    /^urn:uuid:(.{36})$|^\{(.{36})\}$|^\((.{36})\)$|^\[(.{36})\]$|^<(.{36})>$|^"(.{36})"$|^'(.{36})'$/i,
    '$1$2$3$4$5$6$7',
  );
  return /^([\da-f]{8})(-?)([\da-f]{4})\2([\da-f]{4})\2([\da-f]{4})\2([\da-f]{12})$/
    .exec(bare.toLowerCase())
    ?.filter((_, i) => i !== 0 && i !== 2)
    .join('-');
}

/** Returns a UUID of version 5. Inboxes store the results, so a namespace must never change. */
export function derivedId(namespace: string, name: string | Buffer): string {
  return formatUuid(createHash('sha1').update(namespace, 'hex').update(name).digest(), 5);
}

/** Buffer.from alone skips what is not base64. */
function base64(text: string, name: string): Buffer {
  return text.length % 4 === 0 && !/[^A-Za-z\d+/]/.test(text.replace(/==?$/, ''))
    ? Buffer.from(text, 'base64')
    : refuse(`${name} is not base64`);
}

function textOf(value: Bytes): string {
  const bytes = Buffer.from(value ?? '');
  return bytes.toString(isUtf8(bytes) ? 'utf8' : 'base64');
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
