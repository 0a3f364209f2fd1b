// Divides a pool's connections among all handlers that use it, and leaves some to the application.

import type { Call } from './call.js';
import { withoutLogin } from './database-url.js';
import type { Opening } from './opening.js';
import { unstarted } from './outcomes.js';
import { clearTimeout, setTimeout } from './timers.js';

/** The right to hold one connection. */
export interface Place {
  /** Does nothing if the place is released or passed on. */
  release(): void;
  /** Passes the place to the call whose turn it is, if that call can also take over the connection. */
  passOn(): Opening | undefined;
}

/** One handler's part of a budget. */
export interface Share {
  /** Waits for a place. Rejects if the call is cancelled first, or was prefetched and has waited too long. */
  take(call: Call, opening?: Opening): Promise<Place>;
  leave(): void;
}

interface Waiter {
  turn: number;
  opening?: Opening;
  /** It waits while its handler holds this many places. */
  limit: number;
  grant(place: Place): void;
}

interface Member {
  /** How many places the budget may have. */
  places: number;
  running: number;
  waiters: Waiter[];
}

const budgets = new WeakMap<object, Budget>();

/** Adds a handler to the pool's budget. Returns undefined if the pool has no known limit. */
export function joinBudget(pool: object): Share | undefined {
  const size = sizeOf(pool);
  if (!size) return undefined;
  const places = Math.max(size - quarter(size), 1);
  const identity = (pool as { pool?: object }).pool ?? pool; // mysql2/promise wraps a pool
  return join(identity, places, quarter(places));
}

/**
 * Adds a handler to the budget of a pool that the application has not passed. It only keeps handlers from taking the
 * last connection, which their queries outside `tx` need. So it delays no call while they cannot fill the pool.
 */
export function joinLooseBudget(identity: object, size: number): Share {
  return join(identity, Math.max(size - 1, 1), 0);
}

const hiddenPools = new Map<string, object>();

/** Returns the identity of a pool that its library hides. All those of one database count as one, because they may be. */
export function hiddenPoolOf(databaseUrl: string): object {
  const database = withoutLogin(databaseUrl);
  const identity = hiddenPools.get(database) ?? {};
  hiddenPools.set(database, identity);
  return identity;
}

function join(identity: object, places: number, reserve: number): Share {
  const budget = budgets.get(identity) ?? new Budget();
  budgets.set(identity, budget);
  return budget.join(places, reserve);
}

const quarter = (n: number): number => Math.max(Math.floor(n / 4), 1);

export function sizeOf(pool: object): number | undefined {
  const known = pool as { options?: { max?: unknown }; pool?: { config?: { connectionLimit?: unknown } } };
  const size = Number(known.options?.max ?? known.pool?.config?.connectionLimit); // pg, mysql2/promise
  return Number.isFinite(size) && size > 0 ? size : undefined;
}

class Budget {
  private readonly members = new Set<Member>();
  private taken = 0;
  private turns = 0;
  private places = Infinity;
  /** At most this many places are kept for handlers that have no running call. */
  private reserve = 0;

  /** The strictest limits apply, whichever worker has started first. */
  join(places: number, reserve: number): Share {
    this.places = Math.min(this.places, places);
    this.reserve = Math.max(this.reserve, reserve);
    const member: Member = { places, running: 0, waiters: [] };
    this.members.add(member);
    return {
      take: (call, opening) => this.take(member, call, opening),
      leave: () => {
        this.members.delete(member);
        this.places = Math.min(...[...this.members].map((other) => other.places));
        this.dispatch();
      },
    };
  }

  private take(member: Member, call: Call, opening?: Opening): Promise<Place> {
    return new Promise((resolve, reject) => {
      call.throwIfCancelled();
      const { prefetched } = call;
      const timer = prefetched && setTimeout(() => giveUp(unstarted()), prefetched.wait_ms);
      const grant = (place: Place): void => {
        clearTimeout(timer);
        resolve(place);
      };
      const waiter = { turn: this.turns++, opening, limit: prefetched?.concurrency ?? Infinity, grant };
      const giveUp = (reason: Error): void => {
        clearTimeout(timer);
        member.waiters = member.waiters.filter((other) => other !== waiter);
        reject(reason);
        if (prefetched) this.dispatch(); // its limit may have held others up
      };
      const notify = call.onCancel;
      call.onCancel = (reason) => {
        giveUp(reason);
        notify?.(reason);
      };
      member.waiters.push(waiter);
      this.dispatch();
    });
  }

  private dispatch(): void {
    for (let member = this.next(); member; member = this.next()) {
      this.count(member, 1);
      member.waiters.shift()?.grant(this.placeOf(member));
    }
  }

  /** Returns the handler that gets a place now: the one with the fewest running, then the one that has waited longest. */
  private next(): Member | undefined {
    const free = this.places - this.taken;
    const keptForIdle = Math.min(this.members.size - 1, this.reserve);
    let best: Member | undefined;
    for (const member of this.members) {
      const needed = member.running > 0 ? keptForIdle + 1 : 1;
      const [first] = member.waiters;
      if (!first || free < needed || member.running >= first.limit) continue;
      if (!best || comesFirst(member, best)) best = member;
    }
    return best;
  }

  private count(member: Member, change: 1 | -1): void {
    member.running += change;
    this.taken += change;
  }

  private placeOf(member: Member): Place {
    let held = true;
    const release = (): void => {
      if (!held) return;
      held = false;
      this.count(member, -1);
      this.dispatch();
    };
    const passOn = (): Opening | undefined => {
      this.count(member, -1);
      const opening = this.next()?.waiters[0]?.opening;
      this.count(member, 1);
      if (opening) release();
      return opening;
    };
    return { release, passOn };
  }
}

function comesFirst(a: Member, b: Member): boolean {
  if (a.running !== b.running) return a.running < b.running;
  return Number(a.waiters[0]?.turn) < Number(b.waiters[0]?.turn);
}
