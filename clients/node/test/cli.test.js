// The package's command, with scripts in place of the binary.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { test } from 'node:test';

const shim = resolve('copy/dist/esm/cli.js');
cpSync('node_modules/postrider', 'copy', { recursive: true });

function install(dir, script) {
  mkdirSync(dir);
  writeFileSync(`${dir}/postrider`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return resolve(dir);
}

test('the command prefers the bundled binary, and never loops', async () => {
  const run = (...path) => spawnSync(process.execPath, [shim, 'a b'], { env: { PATH: path.join(':') }, encoding: 'utf8' });
  const itself = [resolve('node_modules/.bin'), install('wrapper', `exec "${process.execPath}" "${shim}" "$@"`)];
  assert.match(run(...itself).stderr, /^postrider: there is no postrider binary .*install.md\)\n$/);
  const path = install('path', 'echo "$1"; exit 3');
  const { status, stdout } = run(...itself, path);
  assert.deepEqual([status, stdout], [3, 'a b\n']);

  install('copy/vendor', 'trap "exit 7" TERM; echo bundled; read line');
  const child = spawn(process.execPath, [shim], { env: { PATH: path } });
  assert.equal(String(await once(child.stdout, 'data')), 'bundled\n');
  child.kill();
  assert.deepEqual(await once(child, 'exit'), [7, null]);
});

test('a build that has copied only the JavaScript gets the advice for bundlers', () => {
  cpSync('node_modules/postrider', 'traced', { recursive: true });
  const find = () => spawnSync(process.execPath, ['-e', "require('./traced').binaryPath()"], { env: { PATH: '' }, encoding: 'utf8' }).stderr;
  assert.match(find(), /Install the package file for/);
  rmSync('traced/dist/cjs/binary.d.ts');
  assert.match(find(), /The build has left it behind.*Next\.js.*outputFileTracingIncludes/);
});

test('the package has its licence, and needs only the compiler', () => {
  const { dependencies, devDependencies } = JSON.parse(readFileSync('copy/package.json'));
  assert.deepEqual([existsSync('copy/LICENSE'), dependencies, Object.keys(devDependencies)], [true, undefined, ['@types/node', 'typescript']]);
});
