// Finds the postrider binary.

import { accessSync, constants, realpathSync, statSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Returns the bundled binary, or else the first on the PATH that is not in `except`. */
export function findBinary(except: readonly string[] = []): string {
  const here: string | undefined = import.meta.url; // a bundler may remove it
  const bundled = here ? [join(fileURLToPath(here), '..', '..', '..', 'vendor')] : [];
  const onPath = (process.env.PATH ?? '').split(delimiter).filter((dir) => isAbsolute(dir) && !dir.endsWith(join('node_modules', '.bin')));
  const name = process.platform === 'win32' ? 'postrider.exe' : 'postrider';
  const found = [...bundled, ...onPath].map((dir) => join(dir, name)).find((path) => !except.includes(path) && isBinary(path));
  if (found) return found;
  throw new Error('postrider: there is no postrider binary in this package or on the PATH: '
    + `install the package file for ${process.platform}-${process.arch}, or put the binary on the PATH (docs/guide/install.md)`);
}

function isBinary(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile() && !realpathSync(path).endsWith('.js'); // a global install links to cli.js
  } catch {
    return false;
  }
}
