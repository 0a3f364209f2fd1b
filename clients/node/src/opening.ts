// The start of a chained transaction. The budget holds it for a waiting call, and the chain runs it.

import type { Loan } from './loan.js';

/** How a call begins its transaction. */
export interface Opening {
  /** The statement that follows BEGIN. It has no parameters, and returns one value. */
  sql: string;
  /** Set by the call that passes its place on. Resolves to undefined if that call could not begin this one. */
  handover?: Promise<Begun | undefined>;
  /** Gets the connection that the call has borrowed itself, before BEGIN. */
  onLoan(loan: Loan): void;
}

/** A transaction whose opening statement has run. */
export interface Begun {
  loan: Loan;
  /** The value of the opening statement. */
  value: string;
  borrowedAt: number;
}
