// Tier: long

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import { checkout } from '../../../../scripts/release/checkout.ts';
import { findFreePorts } from '../../../../src/base/net/free-ports.ts';
import * as current from '../../../../src/index.ts';
import { ELECTION_TIMEOUT_MS, until } from '../../../cluster/nodes.ts';
import { Project } from '../../project.ts';
import { COMMIT, PEOPLE } from './setup.ts';

/** Longer than the interval at which a leader looks for old codes. */
const UPKEEP_MS = 4000;

test('soundex indexes stay right on every node during an upgrade from 0.3', async () => {
  const old: typeof current = await import(
    pathToFileURL(join(await checkout(COMMIT), 'dist/index.js')).href
  );
  await using project = new Project();
  const peers = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const start = ({ open }: typeof current, at: number) =>
    open({
      directory: project.path(`n${at}`),
      id: `n${at}`,
      listen: peers[at] ?? '',
      peers,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      level: 'linearizable',
      timeoutMs: 60_000,
    });
  const nodes = await Promise.all([0, 1, 2].map((at) => start(old, at)));
  const node = (at: number): current.Quorlite => nodes[at] ?? assert.fail();
  await using stack = new AsyncDisposableStack();
  for (const at of nodes.keys()) stack.defer(() => node(at).close());
  await node(0).execute(PEOPLE);

  const upgrade = async (at: number): Promise<void> => {
    await node(at).close();
    nodes[at] = await start(current, at);
  };
  const lead = (at: number) =>
    until(`n${at} to lead`, async () => {
      await node(at)
        .cluster.transferLeadership(`n${at}`)
        .catch(() => {});
      return (await node(at).cluster.leader())?.id === `n${at}` || null;
    });
  const found = `SELECT max(code) AS code, (SELECT * FROM pragma_integrity_check) AS verdict
    FROM person WHERE soundex(name) = soundex('Müller') AND id = 1`;
  const writeAndCheck = async (code: string): Promise<void> => {
    await node(0).execute(`DELETE FROM person WHERE name = 'Núñez';
      INSERT INTO person (name) VALUES ('Núñez')`);
    for (const db of nodes) assert.deepEqual(await db.get(found), { code, verdict: 'ok' });
  };

  await upgrade(0);
  await upgrade(1);
  await lead(0);
  await pause(UPKEEP_MS);
  await writeAndCheck('M460');
  const index = 'CREATE TABLE t (a); CREATE INDEX i ON t (soundex(a))';
  await assert.rejects(node(0).execute(index), /n2 lacks the built-in soundex of release 0\.4/);
  const loading = node(0).databases.load('other', Readable.from([Buffer.from(index)]));
  await assert.rejects(loading, /soundex, which differs on node n2/);
  await lead(2);
  await writeAndCheck('M460');

  // A leader that has never met a member must wait for it.
  await node(2).close();
  await upgrade(0);
  await lead(0);
  await pause(UPKEEP_MS);
  assert.deepEqual(await node(0).get(found), { code: 'M460', verdict: 'ok' });

  await upgrade(2);
  await until('the new codes', async () => {
    const row = await node(2).get(found);
    assert.match(Object.values(row ?? {}).join(' '), /^M(?:460|246) ok$/);
    return row?.['code'] === 'M246' || null;
  });
  await writeAndCheck('M246');
  await node(0).execute(index);
});
