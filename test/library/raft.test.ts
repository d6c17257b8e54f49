/** Runs the program of docs/raft.md. With QUORLITE_TEST_BUILT=1 it uses `dist`, as users do. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { findFreePorts } from '../../src/cli/ports.ts';

test('the example program in docs/raft.md runs and exits', async () => {
  const built = import.meta.resolve('quorlite/raft');
  const source = built.replace(/dist(\/\w+\/index)\.js$/, 'src$1.ts');
  const ports = await findFreePorts(4);
  const blocks = [...readFileSync('docs/raft.md', 'utf8').matchAll(/```js\n(.*?)```/gs)];
  assert(blocks.length >= 7);
  const program = blocks
    .map(([, code]) => code)
    .join('\n')
    .replaceAll('quorlite/raft', process.env['QUORLITE_TEST_BUILT'] === '1' ? built : source)
    .replaceAll(/:700(\d)/g, (_, number) => `:${ports[Number(number) - 1]}`);
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-raft-'));
  writeFileSync(join(directory.path, 'page.mjs'), program);
  await promisify(execFile)(process.execPath, ['page.mjs'], {
    cwd: directory.path,
    timeout: 60_000,
  });
});
