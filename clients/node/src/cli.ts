#!/usr/bin/env node
// The package's `postrider` command. It passes arguments, signals and the exit code through.

import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { delimiter } from 'node:path';
import { isatty } from 'node:tty';
import { findBinary } from './binary.js';

function fail(error: unknown): never {
  console.error((error as Error).message);
  process.exit(1);
}

try {
  // A package manager's wrapper on the PATH may lead back here. The next lookup then skips it.
  const tried = process.env.NPM_POSTRIDER_TRIED?.split(delimiter) ?? [];
  const binary = findBinary(tried);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    // A terminal sends Ctrl-C to both processes, and a second one would cut the shutdown short.
    process.on(signal, () => (signal === 'SIGINT' && [0, 1, 2].some(isatty)) || child.kill(signal));
  }
  const env = { ...process.env, NPM_POSTRIDER_TRIED: [...tried, binary].join(delimiter) };
  const child = spawn(binary, process.argv.slice(2), { stdio: 'inherit', env });
  child.on('error', fail).on('exit', (code, signal) => process.exit(signal ? 128 + constants.signals[signal] : code));
} catch (error) {
  fail(error);
}
