import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { skip as lacksClients } from '../../compat/clients.ts';
import { RELAYED } from '../signs.ts';

const PRELOAD = new URL('../preload.ts', import.meta.url).href;
/** The nodes of a failed start stay open, and would keep a suite from ending. */
const RUNNER = ['--test-reporter=tap', '--test-force-exit'];

/**
 * Declares a test that runs a suite, unchanged, through a node without a copy. `preload.ts` says
 * how. `exceptions` has the beginnings of the tests that cannot run this way, with the reason.
 */
export function testRelayed(
  suite: string,
  exceptions: Readonly<Record<string, string>> = {},
): void {
  const skip = suite.startsWith('compat/') && lacksClients;
  test(`${suite} passes through a node without a copy`, { skip }, async (t) => {
    const file = join(import.meta.dirname, '../..', `${suite}.test.ts`);
    const flags = Object.keys(exceptions).map((name) => `--test-skip-pattern=^${name}`);
    const args = [`--import=${PRELOAD}`, ...RUNNER, ...flags, file];
    // Without this variable, the child reports in text.
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
    const { stdout } = await promisify(execFile)(process.execPath, args, { env, signal: t.signal });
    assert(stdout.includes(RELAYED), 'The suite has not used n1');
    const passed = Number(/^# pass (\d+)$/m.exec(stdout)?.[1]);
    assert(passed > 0, stdout);
    t.diagnostic(`${passed} passed`);
    for (const [name, reason] of Object.entries(exceptions))
      t.diagnostic(`left out "${name}": ${reason}`);
  });
}
