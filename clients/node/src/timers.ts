// The real timers. An application's tests may install fake ones, which would stall the worker.
// Some libraries patch these modules as well as the globals, so the functions are copied at load time.

import * as timers from 'node:timers';
import * as promises from 'node:timers/promises';

export const { clearTimeout, setImmediate, setTimeout } = timers;
export const sleep = promises.setTimeout;
