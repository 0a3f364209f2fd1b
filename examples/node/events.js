// The messages that the API writes and the consumer reads.
import { topic } from 'postrider';

export const created = topic('orders', { type: 'order.created' });
export const cancelled = created.event('order.cancelled');
