// Runs a handler that has no transaction. The relay checks and writes its inbox.

import type { Call } from './call.js';
import type { Incoming } from './message.js';
import { type Delivered, resultOf } from './outcomes.js';
import type { Runner } from './typed-handler.js';

export class SideEffects {
  /** The calls that have not returned, by the id of their message. */
  private readonly running = new Map<string, Promise<Delivered>>();

  constructor(private readonly runner: Runner) {}

  /**
   * Resolves only when the handler has returned, even if the call is cancelled. Never rejects.
   * `surround` adds the middleware, which can still fail a call that another one waits for.
   */
  async deliver(
    incoming: Incoming,
    call: Call,
    surround: (run: () => Promise<Delivered>) => Promise<Delivered>,
  ): Promise<Delivered> {
    const { id } = incoming.message;
    // A relay that has restarted, or has lost its lease, does not know of the earlier call.
    for (let earlier = this.running.get(id); earlier; earlier = this.running.get(id)) {
      call.begin(); // if the earlier call hangs, this one must time out
      const delivered = await earlier;
      if (delivered.outcome === 'ok') return delivered;
    }
    const running = surround(() => this.run(incoming, call)).finally(() => this.running.delete(id));
    this.running.set(id, running);
    return running;
  }

  private async run(incoming: Incoming, call: Call): Promise<Delivered> {
    try {
      call.throwIfCancelled();
      if (call.mustAsk) await call.askToStart();
      call.begin();
      await this.runner.run(undefined, [incoming], call);
      return { outcome: 'ok' };
    } catch (cause) {
      return { ...resultOf(cause), cause };
    }
  }
}
