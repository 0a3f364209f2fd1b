// Verifies webhooks that are signed with a shared secret of Standard Webhooks 1.0.

import { createHmac, timingSafeEqual } from 'node:crypto';
import { decode, derivedId, fieldNames, parseId } from './decode.js';
import { checkNames } from './handler-options.js';
import { type Message, refuse } from './message.js';

export interface WebhookOptions {
  /** The secrets (whsec_…), or a text with one in each line. A request needs the signature of one. */
  secrets: string | readonly string[];
  /** How far a request's time may be from this machine's clock. The default is 300. */
  toleranceSeconds?: number;
  /** The size of the largest body. The default is 16 MiB. */
  maxBytes?: number;
}

type RequestHeaders = Record<string, string | string[] | undefined> | { get(name: string): string | null };

/**
 * A refused request, with the status to answer. A handler can throw one too: with 503 the relay
 * waits and spends no attempt, and with 422 the message fails at once. The sender sees its text.
 */
export class WebhookError extends Error {
  override name = 'WebhookError';
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** Checks a request's size, time and signature, and returns its message. Otherwise it throws a WebhookError. */
export function verifyWebhook(headers: RequestHeaders, body: Uint8Array, options: WebhookOptions): Message {
  const { keys, toleranceSeconds, maxBytes } = settingsOf(options);
  if (!ArrayBuffer.isView(body)) refuse('verifyWebhook needs the bytes of the body, not parsed JSON or text');
  if (body.length > maxBytes) throw tooLarge(maxBytes);
  const header = (name: string): string =>
    String(
      (typeof headers.get === 'function'
        ? headers.get(name)
        : Object.entries(headers).find(([n]) => n.toLowerCase() === name.toLowerCase())?.[1]) ?? '',
    );
  const [id, time, signatures] = [header('webhook-id'), header('webhook-timestamp'), header('webhook-signature')];
  // A wrong time is 401 like a wrong secret, because the message is not at fault.
  if (!id || !signatures || !/^\d+$/.test(time))
    throw new WebhookError(401, 'webhook-id, webhook-timestamp or webhook-signature is missing or malformed');
  if (/\.\d{10}(\.|$)/.test(id))
    throw new WebhookError(
      401,
      'webhook-id has ten digits after a period, which could be the timestamp of another request',
    );
  if (Math.abs(Date.now() / 1000 - Number(time)) > toleranceSeconds) {
    throw new WebhookError(
      401,
      `the timestamp is more than ${toleranceSeconds} seconds from the receiver's time: check both clocks`,
    );
  }
  const idBytes = Buffer.from(id, 'latin1'); // Node reads each byte of a header as one character
  const given = signatures.split(' ').map((signature) => Buffer.from(signature));
  const signed = keys.some((key) => {
    const right = Buffer.from(
      'v1,' + createHmac('sha256', key).update(idBytes).update(`.${time}.`).update(body).digest('base64'),
    );
    return given.some((signature) => signature.length === right.length && timingSafeEqual(signature, right));
  });
  if (!signed) throw new WebhookError(401, 'no signature matches: check that sender and receiver have the same secret');
  const names = [...fieldNames.flatMap((name) => [name, `${name}-base64`]), 'traceparent', 'tracestate'].filter(header);
  try {
    const message = decode(
      Buffer.from(body.buffer, body.byteOffset, body.length),
      new Map(names.map((name) => [name, header(name)])),
      true,
    );
    return { ...message, id: parseId(id) ?? derivedId('5d0b7a0e3c1f4c579d3a6f4b1e8a2c90', idBytes) };
  } catch (error) {
    throw new WebhookError(400, (error as Error).message);
  }
}

export const tooLarge = (maxBytes: number): WebhookError =>
  new WebhookError(413, `the body has more than ${maxBytes} bytes`);

/** No error contains a secret. */
export function settingsOf(options: WebhookOptions): { keys: Buffer[]; toleranceSeconds: number; maxBytes: number } {
  checkNames('a webhook receiver', options, ['secrets', 'toleranceSeconds', 'maxBytes', 'onError']);
  const { secrets, toleranceSeconds = 300, maxBytes = 16 << 20 } = options;
  if (!(toleranceSeconds > 0 && maxBytes > 0)) refuse('toleranceSeconds and maxBytes must be positive numbers');
  const lines = [secrets]
    .flat()
    .join('\n')
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line && !line.startsWith('#'));
  if (lines.length === 0) refuse('there is no secret for webhooks');
  const keys = lines.map((line, i) => {
    const key = Buffer.from(/^(?:whsec_)?([A-Za-z\d+/]+)=*$/.exec(line)?.[1] ?? '', 'base64');
    return key.length >= 16
      ? key
      : refuse(`secret ${i + 1} is not a shared secret: write whsec_ and then 24 to 64 bytes in base64`);
  });
  return { keys, toleranceSeconds, maxBytes };
}
