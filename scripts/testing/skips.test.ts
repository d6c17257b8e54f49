import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import type { Report } from './reporter.ts';
import { isExcused } from './skips.ts';

const TESTS = `import { describe, test } from 'node:test';
  test('runs', { skip: false }, () => {});
  test('kernel', { skip: 'the kernel lacks FUSE' }, () => {});
  test('program', { skip: 'tmux is not installed' }, () => {});
  test('late', (t) => t.skip());
  test('parent', (t) => t.test('child', { skip: true }));
  describe.skip('suite', () => {});
  test.todo('unfinished', () => { throw new Error(); });`;

for (const isolation of ['none', 'process']) {
  test(`CI excuses only the skips for the kernel, with isolation ${isolation}`, async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'quorlite-skips-'));
    t.after(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, 'a.test.mjs'), TESTS);
    const reporter = `--test-reporter=${import.meta.resolve('./reporter.ts')}`;
    const child = spawn(process.execPath, ['--test', `--test-isolation=${isolation}`, reporter], {
      cwd,
      env: { ...process.env, NODE_TEST_CONTEXT: undefined },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    const found: string[] = [];
    child.on('message', ({ skips }: Report) => {
      for (const skip of skips) found.push(`${skip.name} ${isExcused(skip) ? 'passes' : 'fails'}`);
    });
    await once(child, 'close');
    assert.deepEqual(found, [
      'kernel passes',
      'program fails',
      'late fails',
      'child fails',
      'suite fails',
      'unfinished fails',
    ]);
  });
}
