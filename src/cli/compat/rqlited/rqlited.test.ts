import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { silentLogger } from '../../../base/pure/logger.ts';
import type { AssembledNode } from '../../../node/assemble.ts';
import type { NodeSettings } from '../../../node/node-settings.ts';
import { parseArguments } from './arguments.ts';
import { isSwitch } from './flags.ts';
import { takePeers } from './peers.ts';
import {
  configure,
  databaseFlagsOf,
  exposuresOf,
  optionsOf,
  rqlited,
  settingsFrom,
} from './rqlited.ts';

function settings(line: string): NodeSettings {
  const { flags, rest } = parseArguments(line.split(' '), isSwitch);
  return settingsFrom(flags, optionsOf(flags, rest[0] ?? ''), silentLogger);
}

test('parseArguments() reads flags as Go does', () => {
  const { flags, rest } = parseArguments(
    ['-a', '1', '--b=x=y', '-fk', '-raft-non-voter=false', '-c=', 'dir', '-d', '2'],
    isSwitch,
  );
  const expected = { a: '1', b: 'x=y', fk: 'true', 'raft-non-voter': 'false', c: '' };
  assert.deepEqual(Object.fromEntries(flags), expected);
  assert.deepEqual(rest, ['dir', '-d', '2']);
  assert.deepEqual(parseArguments(['--', '-x'], isSwitch).rest, ['-x']);
  assert.throws(() => parseArguments(['-a'], isSwitch), /Cannot use -a: it needs a value/);
});

test("rqlited's flags become the settings of a node", () => {
  const node = settings(
    '-node-id localhost:1 -http-addr 0.0.0.0:4001 -http-adv-addr db:4001 ' +
      '-raft-addr 0.0.0.0:4002 -raft-adv-addr db:4002 -join http://a:4002,b -join-attempts 5 ' +
      '-join-as ann -raft-non-voter ' +
      '-raft-snap 100 -raft-snap-int 1s -raft-election-timeout=1m0.5s -write-queue-tx ' +
      '-write-queue-batch-size 7 -raft-reap-node-timeout 48h ' +
      '-raft-reap-read-only-node-timeout 0h ' +
      '-raft-cluster-remove-shutdown=true -raft-log-level INFO /data',
  );
  assert.deepEqual([node.id, node.join], ['localhost:1', ['a:4002', 'b:4002']]);
  assert.deepEqual([node.role, node.joinAs, node.leavesOnStop], ['replica', 'ann', true]);
  assert.deepEqual(node.persist, { intervalMs: 1000, entries: 100 });
  assert.equal(node.electionTimeoutMs, 60_500);
  assert.deepEqual(node.reapAfterMs, { voters: 172_800_000, replicas: null });
  const { batchSize, timeoutMs, transaction } = node.http?.writeQueue ?? {};
  assert.deepEqual([batchSize, timeoutMs, transaction], [7, 50, true]);
});

test('exposuresOf() warns about ports that bypass authentication', () => {
  const said = (line: string): string => exposuresOf(settings(line)).join('\n');
  assert.equal(said('/data'), '');
  assert.match(said('-auth users.json /data'), /reaches localhost:4002 can pose as a node/);
  assert.match(said('-raft-addr 10.0.0.1:4002 /data'), /reaches 10\.0\.0\.1:4002 can pose/);
  const tls = '-node-cert c -node-key k -node-ca-cert a -node-verify-client';
  assert.equal(said(`-auth users.json ${tls} /data`), '');
});

test('a node added later can use the same flags as the initial nodes', () => {
  const founders = '-bootstrap-expect 3 -join a:1,b:1,c:1';
  const expected = (own: string): readonly unknown[] => {
    const { bootstrapExpect, joinTimeoutMs } = settings(`${founders} -raft-addr ${own} /data`);
    return [bootstrapExpect, joinTimeoutMs];
  };
  assert.deepEqual(expected('b:1'), [3, 120_000]);
  assert.deepEqual(expected('d:1'), [0, null]);
  assert.equal(settings('-bootstrap-expect 2 -join a:1 -raft-addr b:1 /data').bootstrapExpect, 2);
});

test('errors use the flag names of rqlited', async () => {
  const cases = {
    '-http a:1 /data': /no such flag\. Use -http-addr/,
    '-x 1 /data': /Cannot use -x: rqlited has no such flag/,
    '-extensions-path a.so /data': /-extensions-path: it is not supported.*--functions/,
    '-http-addr nonsense /data': /Cannot use -http-addr nonsense: /,
    '-raft-snap 0 /data': /Cannot use -raft-snap 0: it must be a whole number/,
    '-raft-reap-node-timeout 1 /data': /-raft-reap-node-timeout 1: the value must be a duration/,
    '-raft-non-voter=maybe /data': /-raft-non-voter maybe: the value must be true or false/,
    '-http-addr 0.0.0.0:1 /data': /-http-adv-addr/,
  };
  for (const [line, message] of Object.entries(cases))
    assert.throws(() => settings(line), { code: 'configuration', message }, line);
  await assert.rejects(rqlited(['-node-id', 'a']), /must end with one data directory/);
});

test('takePeers() reads the member addresses from peers.json only once', async () => {
  const data = await mkdtemp(path.join(tmpdir(), 'quorlite-peers-'));
  try {
    const options = { id: null, logger: silentLogger };
    assert.deepEqual(await takePeers(data, options), []);
    await mkdir(`${data}/raft`, { recursive: true });
    const file = `${data}/raft/peers.json`;
    await writeFile(file, '[{"id":"a","address":"x"}]');
    await assert.rejects(takePeers(data, options), /peers\.json: it must look like \[/);
    await writeFile(
      file,
      '[{"id":"a","address":"h:1"},{"id":"b","address":"h:2","non_voter":true}]',
    );
    assert.deepEqual(await takePeers(data, options), ['h:1', 'h:2']);
    assert.deepEqual(await readdir(`${data}/raft`), ['peers.info']);
  } finally {
    await rm(data, { recursive: true });
  }
});

test('less log is kept after a checkpoint only if -raft-snap is given', () => {
  assert.equal(settings('/data').trailingBytes, 8 * 2 ** 20);
  assert.equal(settings('-raft-snap 100 /data').trailingBytes, 6400);
});

test('any host name is allowed unless QUORLITE_HTTP_ALLOW_HOST is set', (t) => {
  assert.deepEqual(settings('/data').http?.allowHosts, ['*']);
  process.env['QUORLITE_HTTP_ALLOW_HOST'] = 'db.example.com';
  t.after(() => delete process.env['QUORLITE_HTTP_ALLOW_HOST']);
  assert.deepEqual(settings('/data').http?.allowHosts, ['db.example.com']);
});

test('databaseFlagsOf() rejects invalid values', () => {
  for (const [name, value] of [
    ['auto-vacuum-int', 'often'],
    ['auto-optimize-int', '1ms'],
    ['fk', 'maybe'],
  ] as const) {
    const message = new RegExp(`^Cannot use -${name} ${value}: `);
    assert.throws(() => databaseFlagsOf(new Map([[name, value]])), { message });
  }
});

test('configure() enables foreign keys first, and retries after a failure', async () => {
  const steps: string[] = [];
  const step = (name: string) => (): Promise<void> =>
    steps.push(name) === 1 ? Promise.reject(new Error('timed out')) : Promise.resolve();
  const node = {
    entered: Promise.resolve(),
    database: { caughtUp: step('wait'), execute: step('foreign keys') },
    databases: { configure: step('intervals') },
  } as unknown as AssembledNode;
  const flags = databaseFlagsOf(parseArguments(['-fk', '-auto-vacuum-int=1h'], isSwitch).flags);
  await configure(node, flags, { logger: silentLogger, pauseMs: 0 });
  assert.deepEqual(steps, ['wait', 'wait', 'foreign keys', 'intervals']);
});
