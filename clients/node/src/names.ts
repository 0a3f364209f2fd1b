// Finds separate calls of `work` in this process that serve the same route.

import { withoutLogin } from './database-url.js';
import type { Log } from './log.js';
import { refuse } from './message.js';
import { sameName } from './runners.js';
import type { Checked } from './work-options.js';

const inUse = new Set<{ route: string; source: string }>();

/**
 * Refuses a name that a handler with other code is using. The same code may be a second worker for one handler, which
 * is right, or a wrapper around different functions. Returns a function that undoes the registration.
 */
export function registerNames({ databaseUrl, schema, handlers }: Checked, log: Log): () => void {
  const database = withoutLogin(databaseUrl);
  const uses = handlers.map(({ runner: { name, source } }) => {
    const route = JSON.stringify([database, schema || 'postrider', name]);
    const twin = inUse.values().find((other) => other.route === route);
    if (twin && twin.source !== source) refuse(`${sameName(name)}, or stop the worker of the first`);
    if (twin) {
      const fields = { route: name, problem: sameName(name) };
      log({ level: 'warn', message: 'another worker of this process has a handler with the same name', fields });
    }
    return { route, source };
  });
  for (const use of uses) inUse.add(use);
  return () => {
    for (const use of uses) inUse.delete(use);
  };
}
