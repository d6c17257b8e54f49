// Tier: long

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { until } from '../cluster/nodes.ts';
import { PACKAGES, skip } from '../compat/clients.ts';

const SOURCE = new URL('../../src/', import.meta.url).href;
const EXAMPLES = new URL('../../examples/', import.meta.url);

test('counter.ts continues when one of its processes is killed', () => runCounter('counter.ts'));

test('drizzle.mjs continues when one of its processes is killed', { skip }, () =>
  runCounter('drizzle.mjs'),
);

/** Runs an example on three processes, which count visitors together. */
async function runCounter(name: string): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-counter-'));
  // Cleanup runs in reverse order, so the processes exit before their directory is removed.
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => rm(directory, { recursive: true, force: true }));
  await symlink(PACKAGES, join(directory, 'node_modules'));
  const program = await readFile(new URL(name, EXAMPLES), 'utf8');
  const file = join(directory, name);
  const text = program
    .replace("'quorlite'", `'${SOURCE}index.ts'`)
    .replace("'quorlite/libsql'", `'${SOURCE}sdk/libsql/index.ts'`);
  await writeFile(file, text);
  // The examples listen on ports from `base + 1` to `base + 13`.
  const [base = 0] = await findFreePorts(14);
  const processes = [1, 2, 3].map((number) => {
    const args = [file, String(number), String(base)];
    const child = spawn(process.execPath, args, { cwd: directory, stdio: 'inherit' });
    const exited = once(child, 'exit');
    cleanup.defer(async () => {
      child.kill('SIGKILL');
      await exited;
    });
    return child;
  });
  const visit = (number: number): Promise<string | null> =>
    fetch(`http://127.0.0.1:${base + number}/home`).then(
      (response) => (response.ok ? response.text() : null),
      () => null,
    );
  for (const number of [1, 2, 3]) {
    const text = await until('an answer', () => visit(number), 60_000);
    assert.equal(text, `/home: visit ${number}\n`);
  }
  const [first] = processes;
  assert(first !== undefined);
  first.kill('SIGKILL');
  await once(first, 'exit');
  assert.equal(await until('an answer', () => visit(2)), '/home: visit 4\n');
  assert.equal(await until('an answer', () => visit(3)), '/home: visit 5\n');
}
