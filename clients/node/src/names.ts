// Finds separate calls of `work` in this process that serve the same route.

import { withoutLogin } from './database-url.js';
import type { Log } from './log.js';
import { sameName } from './runners.js';
import type { Checked } from './work-options.js';

const inUse = new Map<string, number>();

/** Warns of each name that is in use. Returns a function that undoes the registration. */
export function registerNames({ databaseUrl, schema, handlers }: Checked, log: Log): () => void {
  const database = withoutLogin(databaseUrl);
  const keys = handlers.map(({ start: { name } }) => {
    const key = JSON.stringify([database, schema || 'postrider', name]);
    const users = inUse.get(key) ?? 0;
    if (users > 0) {
      const fields = { route: name, problem: sameName(name) };
      log({ level: 'warn', message: 'another worker of this process has a handler with the same name', fields });
    }
    inUse.set(key, users + 1);
    return key;
  });
  return () => {
    for (const key of keys) {
      const users = (inUse.get(key) ?? 1) - 1;
      if (users > 0) inUse.set(key, users);
      else inUse.delete(key);
    }
  };
}
