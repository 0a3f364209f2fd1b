// Serves webhooks for node:http and for the Fetch API.

import { createHmac } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { failedToReachDatabase } from './addresses.js';
import { has } from './drivers.js';
import { isFromDatabase, isOutage, isSocketError } from './errors.js';
import type { Message } from './message.js';
import { requestedBy } from './outcomes.js';
import { settingsOf, tooLarge, verifyWebhook, WebhookError, type WebhookOptions } from './webhook.js';

interface Receiver {
  (request: IncomingMessage, response: ServerResponse): Promise<void>;
  (request: Request): Promise<Response>;
}

interface Reply {
  status: number;
  headers?: Record<string, string>;
  text?: string;
}

const isFetch = (request: IncomingMessage | Request): request is Request => has(request.headers.get);

/**
 * Returns a request handler for Express, node:http or a Fetch `Request`. It calls `handler` for each
 * verified message, and then responds with 204. Mount it before any body parser. The handler's errors go
 * to `onError`, by default console.error. They give 503 if the database is unavailable, 502 for a socket
 * error of unknown origin, and otherwise 500.
 *
 * The database is known by the address that `once` has seen. Until then, any failure to connect gives 503.
 * After a 502, the relay compares with other messages to tell whether this one is at fault.
 */
export function webhookReceiver(
  options: WebhookOptions & { onError?: (error: unknown) => void },
  handler: (message: Message) => unknown,
): Receiver {
  const { keys, maxBytes } = settingsOf(options);
  async function serve(request: IncomingMessage | Request): Promise<Reply> {
    const challenge = isFetch(request)
      ? request.headers.get('webhook-challenge')
      : request.headers['webhook-challenge'];
    if (challenge) {
      const key = createHmac('sha256', keys[0] as Buffer)
        .update('wev-v1')
        .digest();
      return {
        status: 204,
        headers: {
          'webhook-challenge-response':
            'v1,' + createHmac('sha256', key).update(String(challenge), 'latin1').digest('base64'),
        },
      };
    }
    if (request.method !== 'POST') return { status: 405, headers: { allow: 'POST' }, text: 'a webhook is a POST' };
    await handler(verifyWebhook(request.headers, await bodyOf(request, maxBytes), options));
    return { status: 204 };
  }
  return (async (request: IncomingMessage | Request, response: ServerResponse) => {
    function respond({ status, headers, text }: Reply): Response | undefined {
      const all = { ...(text !== undefined && { 'content-type': 'text/plain; charset=utf-8' }), ...headers };
      if (isFetch(request)) return new Response(text, { status, headers: all });
      if (!response.headersSent) response.writeHead(status, all).end(text); // a middleware with a timeout may have responded
      return undefined;
    }
    return serve(request).then(respond, (error) => {
      const reply = replyTo(error);
      const sent = respond(reply);
      if (reply.status >= 422 && requestedBy(error)?.outcome !== 'snooze') (options.onError ?? console.error)(error);
      return sent;
    });
  }) as Receiver;
}

function replyTo(error: unknown): Reply {
  const { name, status, message: text } = (error ?? {}) as WebhookError;
  const own = name === 'WebhookError'; // by name, because an application can load this package twice
  const { outcome, delay_ms = 0 } = requestedBy(error) ?? {};
  if (outcome === 'permanent' || (own && status === 422))
    return { status: 422, text, headers: { 'postrider-error': 'permanent' } };
  if (outcome === 'snooze')
    return { status: 429, text, headers: { 'postrider-snooze': String(Math.ceil(delay_ms / 1000)) } };
  if (outcome === 'unavailable') return { status: 503, text };
  if (own) return { status, text };
  const socketFailed = isSocketError(error);
  if (isOutage(error) || failedToReachDatabase(error) || (socketFailed && isFromDatabase(error)))
    return { status: 503, text: "the database is unavailable; the receiver's log says more" };
  // After a 502 the relay finds out from other messages whether this one is at fault.
  if (socketFailed)
    return { status: 502, text: "a connection of the handler has failed; the receiver's log says more" };
  return { status: 500, text: "the handler has failed; the receiver's log says why" };
}

async function bodyOf(
  request: Request | (IncomingMessage & { body?: unknown; rawBody?: unknown }),
  maxBytes: number,
): Promise<Buffer> {
  if (isFetch(request)) {
    if (request.bodyUsed)
      throw new WebhookError(
        503,
        'the body was already read, so the signature cannot be checked: pass an unread Request',
      );
  } else if (request.readableDidRead || request.readableEnded) {
    const kept = [request.rawBody, request.body].find(Buffer.isBuffer); // by NestJS, or by express.raw
    if (kept) return kept;
    throw new WebhookError(
      503,
      'a body parser has read the body, so the signature cannot be checked: mount webhookReceiver before express.json()',
    );
  }
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const chunk of (isFetch(request) ? (request.body ?? []) : request) as AsyncIterable<Uint8Array>) {
      if ((size += chunk.length) <= maxBytes) chunks.push(chunk);
      else if (isFetch(request)) break; // with node:http this would close the socket, and the sender would miss the 413
    }
  } catch {
    throw new WebhookError(408, 'the body did not arrive whole');
  }
  if (size > maxBytes) throw tooLarge(maxBytes);
  return Buffer.concat(chunks);
}
