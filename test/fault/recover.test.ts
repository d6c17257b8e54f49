// Tier: long

import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { Program, runProgram } from '../cluster/program.ts';
import { FaultCluster } from './cluster.ts';
import { ask } from './sql.ts';

const COUNT = 'SELECT count(*) FROM t';

interface Report {
  readonly cluster: string;
  readonly members: readonly string[];
  readonly databases: readonly { readonly name: string | null; readonly index: number }[];
  readonly recovered: string | null;
}

/** Waits until the node's local copy has `rows` rows. */
async function has(url: string, db: string, rows: number): Promise<void> {
  await poll(`${rows} rows of ${db} on ${url}`, async () => {
    try {
      return (await ask(url, `query?level=none&db=${db}`, COUNT)) === rows ? true : null;
    } catch {
      // The node does not have the database or the table yet.
      return null;
    }
  });
}

async function recover(directory: string, ...args: readonly string[]): Promise<Report> {
  const { code, stdout, stderr } = await runProgram([
    'recover',
    '--data',
    directory,
    '--json',
    ...args,
  ]);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout) as Report;
}

test('recover turns one of three nodes into a joinable cluster with its data', async () => {
  await using cluster = await FaultCluster.start();
  const [first = '', second = '', third = ''] = cluster.urls;
  const [kept, lost, old] = cluster.nodes.map(({ spec }) => spec.directory) as [
    string,
    string,
    string,
  ];
  for (const name of ['shop', 'unused']) {
    assert.equal((await fetch(`${second}/databases/${name}`, { method: 'PUT' })).status, 200);
  }
  for (const db of ['main', 'shop']) {
    await ask(third, `execute?db=${db}`, 'CREATE TABLE t(x)');
    for (let x = 0; x < 20; x++) await ask(third, `execute?db=${db}`, `INSERT INTO t VALUES(${x})`);
    await has(first, db, 20);
  }
  const refused = await runProgram(['recover', '--data', kept, '--yes']);
  assert.match(refused.stderr, /uses this data directory; stop it/);
  await cluster.kill(0, 1, 2);
  cluster.node(2).start();
  const logs = async (): Promise<unknown> => (await fetch(`${third}/debug/logs`)).json();
  await poll('n3 to answer without a majority', () => logs().catch(() => null));
  const early = await runProgram(['recover', '--data', kept, '--yes']);
  assert.match(early.stdout, /^n2 +- +does not answer\nn3 +20\d\d-/m);
  assert.match(early.stderr, /a majority is left \(n1, n3\)/);
  await cluster.kill(2);
  rmSync(lost, { recursive: true });
  renameSync(old, `${old}-old`);

  const found = await recover(kept);
  assert.equal(found.recovered, null);
  assert.deepEqual(found.members, ['n1', 'n2', 'n3']);
  const names = found.databases.map(({ name }) => name);
  assert.deepEqual(names, [null, 'main', 'shop', 'unused']);
  assert.deepEqual(await recover(kept, '--dry-run', '--yes'), found, 'a dry run changed the data');
  const { recovered } = await recover(kept, '--yes');
  assert.notEqual(recovered, null);
  assert.notEqual(recovered, found.cluster);

  await cluster.restart(0);
  for (const db of ['main', 'shop']) {
    assert.equal(await ask(first, `query?level=linearizable&db=${db}`, COUNT), 20);
    await ask(first, `execute?db=${db}`, 'INSERT INTO t VALUES(20)');
  }
  await ask(first, 'execute?db=unused', 'CREATE TABLE t(x)');
  await cluster.restart(1, 2);
  for (const url of [second, third]) {
    for (const db of ['main', 'shop']) await has(url, db, 21);
    await has(url, 'unused', 0);
  }

  const addresses = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  await using returned = new Program(['serve', '--id', 'n3', '--data', `${old}-old`, ...addresses]);
  await until('the old node to be refused', () =>
    returned.stderr.includes('its cluster was replaced') ? true : null,
  );
  await ask(third, 'execute?db=shop', 'INSERT INTO t VALUES(21)');
  for (const url of cluster.urls) await has(url, 'shop', 22);

  // A new leader knows nothing of a member that is down, and must not count the skipped indexes.
  await cluster.kill(0, 1, 2);
  await cluster.restart(0, 1);
  const lag = await poll('a leader to report the lag of n3', async () => {
    const texts = [first, second].map(async (url) => (await fetch(`${url}/metrics`)).text());
    const pattern = /lag_entries\{database="main",member="n3"\} (\d+)/;
    return pattern.exec((await Promise.all(texts)).join(''))?.[1] ?? null;
  });
  assert.ok(Number(lag) > 0 && Number(lag) < 1000, `n3 lags by ${lag} entries`);
});
