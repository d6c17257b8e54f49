// Tier: long

import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { FaultCluster, loopbackSpecs } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { SmallDisk } from './small-disk.ts';
import { ask } from './sql.ts';

const SHORT_LOGS = ['--compact-bytes=1MiB', '--trailing-bytes=1MiB'];

/** Two voters create the cluster, and n3 joins as its witness. */
function startWithWitness(): Promise<FaultCluster> {
  return FaultCluster.start(async (root) => {
    const specs = await loopbackSpecs(root, []);
    const join = `--join=${specs[0]?.peer},${specs[1]?.peer}`;
    return specs.map((spec, at) => ({
      ...spec,
      args: [join, at < 2 ? '--bootstrap-expect=2' : '--role=witness', ...SHORT_LOGS],
    }));
  });
}

/** Returns the exit code and the output. */
async function quorlite(line: string): Promise<string> {
  const { code, stdout, stderr } = await runProgram(line.split(' '));
  return `${code} ${stdout}${stderr}`;
}

function repeat(url: string, route: string, sql: string): Promise<unknown[]> {
  const attempt = async (): Promise<unknown[]> => [await ask(url, route, sql)];
  return until(sql, () => attempt().catch(() => null), 60_000);
}

function awaitText(url: string, pattern: RegExp): Promise<unknown> {
  const read = async (): Promise<unknown> =>
    pattern.exec(await (await fetch(url)).text()) ?? setTimeout(250, null);
  return until(`${pattern} at ${url}`, () => read().catch(() => null), 60_000);
}

isolatedTest({
  file: import.meta.filename,
  name: 'a witness without room is an error, and the advice after the loss saves all that is left',
  own: 'mounts',
  needs: 'mount -t tmpfs -o size=1m tmpfs /tmp',
  scenario: async () => {
    await using cluster = await startWithWitness();
    const [active = '', standby = ''] = cluster.urls;
    await cluster.kill(2);
    using _disk = new SmallDisk(cluster.node(2).spec.directory, 250);
    await cluster.restart(2);
    assert.match(await quorlite(`database create shop --url ${active}`), /^0/);
    for (const name of ['main', 'shop'])
      await repeat(
        active,
        `execute?db=${name}`,
        'CREATE TABLE IF NOT EXISTS t (id PRIMARY KEY, v)',
      );
    await cluster.ready();
    await awaitText(`${active}/redundancy`, /^(?!.*"tolerates":0)\{"state":"healthy"/);
    assert.match(await quorlite(`status ${active}`), /^0.*survives the loss of any one node/s);

    await cluster.kill(1);
    for (let id = 0; id < 12; id++)
      await repeat(active, 'execute?db=main', `REPLACE INTO t VALUES (${id}, randomblob(500000))`);
    await repeat(active, 'execute?db=shop', "REPLACE INTO t VALUES (1, 'late')");
    await awaitText(`${active}/metrics`, /^quorlite_redundancy_databases\{state="at-risk"\} 1$/m);
    const risk = /^1.*AT RISK.*loss of n1 would destroy.*main\n.*add disk space on n3/s;
    assert.match(await quorlite(`status ${active}`), risk);

    await cluster.kill(0);
    const recover = `recover --yes --data ${cluster.node(1).spec.directory}`;
    assert.match(await quorlite(recover), /^1.*can still give it writes of .*shop. Start this/s);
    cluster.node(1).start();
    assert.deepEqual(await repeat(standby, 'query?db=shop', 'SELECT v FROM t'), ['late']);
    assert.match(await quorlite(`status ${standby}`), /^1.*UNAVAILABLE.*quorlite recover/s);
    const removal = await quorlite(`cluster remove n1 --yes --url ${standby}`);
    assert.match(removal, /^1.*could not end.*main.*quorlite recover/s);

    await cluster.kill(1);
    assert.match(await quorlite(recover), /^0.*lacks writes of main. They are GIVEN UP/s);
    await cluster.restart(1);
    assert.equal(await ask(standby, 'query?db=shop', 'SELECT v FROM t'), 'late');
    assert.equal(await ask(standby, 'query?db=main', 'SELECT count(*) FROM t'), 0);
  },
});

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
