// Finds the postrider binary.

import { accessSync, constants, existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { version } from './version.js';

const executable = process.platform === 'win32' ? 'postrider.exe' : 'postrider';

const platform = `${process.platform}-${process.arch}`;

// Each platform's binary has a package of its own. scripts/packages.py builds them.
const scope = '@postrider';
const binaryPrefix = 'binary-';
const binaryPackage = binaryPrefix + platform;

/** Says how to get the binary of this release. It names a file, because the name on npm is not ours. */
export const installAdvice =
  `run \`npm install ./vendor/postrider-${version}-${platform}.tgz\`, which includes the binary of the same release, ` +
  'and pass no other in the `binary` option (docs/guide/install.md)';

/**
 * Returns the absolute path of the binary that `work` runs by default, and throws if there is none.
 * If you bundle your server, call it in the build script and copy that file next to the bundle.
 */
export function binaryPath(): string {
  return findBinary();
}

/** Returns the first binary that is not in `except`: in this package, in the platform's package, or on the PATH. */
export function findBinary(except: readonly string[] = []): string {
  const candidates = [...packageDirectories(), ...pathDirectories()].map((directory) => join(directory, executable));
  const found = candidates.find((path) => !except.includes(path) && isBinary(path));
  if (found) return found;
  throw new Error(`postrider: ${whyMissing(candidates)} (docs/guide/install.md)`);
}

/** Returns the most likely cause, and its fix. */
function whyMissing(candidates: readonly string[]): string {
  const unusable = candidates.find((path) => isFile(path) && !isExecutable(path));
  if (unusable) {
    return `${unusable} is not executable: run chmod +x on it, and check that its file system is not mounted noexec`;
  }
  const foreign = installedPlatforms().find((name) => name !== platform);
  if (foreign) {
    return (
      `node_modules was installed for ${foreign}, but this is ${platform}: run \`npm ci\` here instead of copying it. ` +
      `The project's optionalDependencies must include the file of ${scope}/${binaryPackage}`
    );
  }
  const missing = `there is no postrider binary in this package, in ${scope}/${binaryPackage} or on the PATH`;
  if (isBundled()) {
    return (
      `${missing}. The build has left it behind: copy the file that binaryPath() names when you build, ` +
      'and pass the copy to work() in the `binary` option. With Next.js, instead list this package in ' +
      'serverExternalPackages, and that file in outputFileTracingIncludes'
    );
  }
  return (
    `${missing}. Install the package file for ${platform}. ` +
    'If the lock file lists it, check that the file is there, and run `npm ci` without --omit=optional'
  );
}

/** Returns the path of this module, unless a bundler has removed it. */
function ownPath(): string | undefined {
  const url: string | undefined = import.meta.url;
  return url ? fileURLToPath(url) : undefined;
}

/** A build may keep this module's path, as Next.js does. But it does not copy the type declarations. */
function isBundled(): boolean {
  const here = ownPath();
  return !here || !existsSync(join(dirname(here), 'binary.d.ts'));
}

function packageDirectories(): string[] {
  if (!ownPath()) return [];
  // The file tracer of Nitro copies these two folders, because their paths consist of the module's URL and literals
  // (src/analyze.ts of @vercel/nft). Turbopack follows only `new URL`, but then fails to bundle the slim package.
  const here = dirname(fileURLToPath(import.meta.url));
  const vendor = join(here, '..', '..', 'vendor');
  const scopeBeside = join(here, '..', '..', '..', '@postrider');
  const scopes = [...scopeDirectories(), scopeBeside];
  return [vendor, ...scopes.map((directory) => join(directory, binaryPackage, 'bin'))];
}

/** Searches node_modules as Node.js does. Bundlers would rewrite or reject a call of `require.resolve`. */
function scopeDirectories(): string[] {
  const directories: string[] = [];
  let path = ownPath();
  while (path && dirname(path) !== path) {
    path = dirname(path);
    directories.push(join(path, 'node_modules', scope));
  }
  return directories;
}

function installedPlatforms(): string[] {
  const packages = scopeDirectories().flatMap((directory) => {
    try {
      return readdirSync(directory);
    } catch {
      return [];
    }
  });
  return packages.filter((name) => name.startsWith(binaryPrefix)).map((name) => name.slice(binaryPrefix.length));
}

function pathDirectories(): string[] {
  const directories = (process.env.PATH ?? '').split(delimiter);
  return directories.filter((directory) => isAbsolute(directory) && !directory.endsWith(join('node_modules', '.bin')));
}

function isBinary(path: string): boolean {
  return isFile(path) && isExecutable(path);
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile() && !realpathSync(path).endsWith('.js'); // a global install links to cli.js
  } catch {
    return false;
  }
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
