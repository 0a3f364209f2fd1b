// Lets the binary check the handlers of `drain`. Only it knows the rules for schedules, names and route settings.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { findBinary } from './binary.js';
import { refuse } from './message.js';
import type { Runner } from './typed-handler.js';
import { version } from './version.js';
import { checkRawOptions, sharedStart, withDefaults } from './work-options.js';

/** By line `start`, so that many tests with the same handlers start one process. */
const refusals = new Map<string, Promise<string | undefined>>();

/** Rejects for the handlers' mistakes that would stop `work`. Without a binary of this release, it finds only some. */
export async function checkLikeWork(runners: Runner[], schema: string | undefined): Promise<void> {
  for (const runner of runners) {
    checkRawOptions(runner);
    await runner.checkRuns?.();
  }
  const start = JSON.stringify({
    type: 'start',
    ...sharedStart({}, { databaseUrl: 'postgres://localhost/unused', schema }),
    handlers: runners.map((runner) => withDefaults(runner, {}).start),
    hold: true, // it never connects
  });
  // A binary that is missing or cannot run says nothing about the handlers.
  const answer = refusals.get(start) ?? refusalOf(start).catch(() => undefined);
  refusals.set(start, answer);
  const refusal = await answer;
  if (refusal) refuse(`work would not start with these handlers: ${refusal}`);
}

async function refusalOf(start: string): Promise<string | undefined> {
  // Variables such as PGSSLMODE are for the real database.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('PG'));
  const env = { ...Object.fromEntries(inherited), POSTRIDER_PACKAGE_VERSION: version };
  const child = spawn(findBinary(), ['worker'], { env, stdio: ['pipe', 'pipe', 'ignore'], windowsHide: true });
  child.on('error', () => undefined); // its output then ends
  child.stdin.on('error', () => undefined).write(`${start}\n`);
  try {
    let isThisRelease = false;
    for await (const text of createInterface({ input: child.stdout })) {
      const line = JSON.parse(text) as { type: string; version?: string; error?: string };
      isThisRelease ||= line.version === version;
      if (!isThisRelease || line.type === 'waiting') break;
      if (line.type === 'fatal') return line.error;
    }
    return undefined;
  } finally {
    if (child.pid) child.kill('SIGKILL');
  }
}
