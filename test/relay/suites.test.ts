// Tier: long

/** Runs other suites, unchanged, through a node without a copy. `preload.ts` says how. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { skip as lacksClients } from '../compat/clients.ts';
import { RELAYED } from './redirect.ts';

/** The suites. Each has the beginnings of the tests that cannot run this way, with the reason. */
const SUITES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'cluster/changes': {},
  'cluster/http': {},
  'cluster/idempotency': {},
  'cluster/load': { 'a script reaches the change stream': 'it makes n1 the leader' },
  'cluster/replicas': {},
  'cluster/transactions': {},
  'compat/protobuf': {},
  'compat/replicas': {},
  'fault/changes': {},
  'grpc/cluster': {},
  'grpc/gate': {},
  'library/client': {},
  'library/foreign-keys': {},
  'library/hrana-clients': {},
  'library/hrana-stream': {},
  'library/live': {},
  'library/lost-transactions': {},
  'library/same-as-connections': {},
  'library/transactions': {},
};

const PRELOAD = new URL('preload.ts', import.meta.url).href;
/** The nodes of a failed start stay open, and would keep a suite from ending. */
const RUNNER = ['--test-reporter=tap', '--test-force-exit'];

for (const [suite, exceptions] of Object.entries(SUITES)) {
  const skip = suite.startsWith('compat/') && lacksClients;
  test(`${suite} passes through a node without a copy`, { skip }, async (t) => {
    const file = join(import.meta.dirname, '..', `${suite}.test.ts`);
    const flags = Object.keys(exceptions).map((name) => `--test-skip-pattern=^${name}`);
    const args = [`--import=${PRELOAD}`, ...RUNNER, ...flags, file];
    // Without these variables, the child reports in text, and its nodes run the source modules
    // that the preload changes.
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, QUORLITE_TEST_BUILT: undefined };
    const { stdout } = await promisify(execFile)(process.execPath, args, { env, signal: t.signal });
    assert(stdout.includes(RELAYED), 'The suite has not used n1');
    const passed = Number(/^# pass (\d+)$/m.exec(stdout)?.[1]);
    assert(passed > 0, stdout);
    t.diagnostic(`${passed} passed`);
    for (const [name, reason] of Object.entries(exceptions))
      t.diagnostic(`left out "${name}": ${reason}`);
  });
}
