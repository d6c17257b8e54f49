// Tier: long

import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';

import { awaitText, quorlite, repeat, startWithWitness } from './witness-cluster.ts';

test('a standby that has come back empty is no copy, until it has its disk again', async () => {
  await using cluster = await startWithWitness();
  const [active = '', , witness = ''] = cluster.urls;
  await repeat(active, 'execute', 'CREATE TABLE IF NOT EXISTS t (id PRIMARY KEY, v)');
  await awaitText(`${active}/redundancy`, /^(?!.*"tolerates":0)\{"state":"healthy"/);
  // The witness has a whole copy itself until it has shortened its log.
  for (let id = 0; id < 12; id++)
    await repeat(active, 'execute', `REPLACE INTO t VALUES (${id}, randomblob(500000))`);
  await awaitText(`${active}/redundancy`, /"copies":\[\["n1"\],\["n2"\]\]/);
  await cluster.kill(1);
  await repeat(active, 'execute', "REPLACE INTO t VALUES (0, 'late')");
  await awaitText(`${active}/redundancy`, /^\{"state":"degraded"/);

  const { directory } = cluster.node(1).spec;
  renameSync(directory, `${directory}.disk`);
  cluster.node(1).start();
  const atRisk = /^\{"state":"at-risk".*"copies":\[\["n1"\]\].*"absence":"empty"/;
  for (const url of [active, witness]) await awaitText(`${url}/redundancy`, atRisk);
  await cluster.kill(1);
  for (const at of [0, 2]) await cluster.kill(at);
  for (const at of [0, 2]) cluster.node(at).start();
  await awaitText(`${active}/metrics`, /^quorlite_redundancy_databases\{state="at-risk"\} 1$/m);
  const status = await quorlite(`status ${active}`);
  assert.match(status, /^1.*AT RISK.*loss of n1 would destroy.*n2 has come back without its data/s);

  rmSync(directory, { recursive: true });
  renameSync(`${directory}.disk`, directory);
  await cluster.restart(1);
  for (const url of [active, witness]) await awaitText(`${url}/redundancy`, /^\{"state":"healthy"/);
  await cluster.kill(1);
  await awaitText(`${active}/redundancy`, /^(?!.*absence)\{"state":"degraded"/);
});
