/** A cluster takes writes, undoes mistakes, and then loses one machine, two, and all three. */

import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';

import { answerOf, eventually, type Platform, stop } from './platform.ts';

const NODES = [1, 2, 3];

/** This write needs a worker thread and compression. */
export const LARGE_WRITE = `CREATE TABLE t AS
  WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000)
  SELECT i, printf('row %050d', i) AS text FROM n`;

/** `LIKE` and the distance use the processor's vector instructions. */
export const READ = `SELECT count(*), sum(i), sum(text LIKE '%12345%'),
  vector_distance_l2(vector('[0,0,0,0]'), vector('[0,3,0,4]')) FROM t`;

/** Three nodes that have taken writes. */
interface StoryCluster {
  readonly archive: string;
  readonly processes: readonly ChildProcess[];
  readonly startMember: (n: number) => ChildProcess;
}

/** Runs the whole story. */
export async function runClusterStory(platform: Platform): Promise<void> {
  const cluster = await startCluster(platform);
  const at = await makeMistakes(platform);
  await readPast(platform, at);
  await undoMistakes(platform, at);
  await restoreCopies(platform);
  await loseMachines(platform, cluster);
}

/** Runs one half of the story, for a platform on which all of it is too slow for one test. */
export async function runCopiesStory(platform: Platform): Promise<void> {
  const { processes } = await startCluster(platform);
  const at = await makeMistakes(platform);
  await readPast(platform, at);
  await platform.run(`quorlite database restore main ${at}`);
  await restoreCopies(platform);
  // The runner counts the CPU time only of processes that the test has waited for.
  for (const node of processes) await stop(node, 'SIGKILL');
}

/** Runs the other half. */
export async function runLossesStory(platform: Platform): Promise<void> {
  const cluster = await startCluster(platform);
  await undoMistakes(platform, await makeMistakes(platform));
  await loseMachines(platform, cluster);
}

async function startCluster(platform: Platform): Promise<StoryCluster> {
  await platform.run(`mkdir archive; quorlite init ${NODES.map(hostOf).join(' ')}`);
  const archive = `file://${platform.root}/archive`;
  const peers = NODES.map((n) => `${hostOf(n)}:4002`).join();
  const startMember = (n: number): ChildProcess => {
    const files = `../quorlite-cluster/n${n}`;
    const options = `--archive ${archive} --join ${peers} --bootstrap-expect 3
      --peer-cert ${files}/node.pem --peer-key ${files}/node.pem --peer-ca ${files}/ca.crt`;
    return startNode(platform, n, options);
  };
  const processes = NODES.map(startMember);
  for (const n of NODES) await answerOf(`${hostOf(n)}:4001/readyz?sync`);

  await platform.run(`quorlite shell --command "${LARGE_WRITE}"; quorlite volume create shop`);
  assert.equal(await answerOf(`${hostOf(2)}:8080/first`), 'first');
  assert.equal(await platform.run(onAttached(1, 'shop', 'first')), 'first');
  return { archive, processes, startMember };
}

async function loseMachines(
  platform: Platform,
  { archive, processes, startMember }: StoryCluster,
): Promise<void> {
  const roles = await Promise.all(NODES.map((n) => fetch(`http://${hostOf(n)}:4001/active`)));
  const active = NODES[roles.findIndex(({ ok }) => ok)];
  const [survivor, other] = NODES.filter((n) => n !== active);
  await stop(processes[active - 1], 'SIGKILL');
  await checkData(platform, other, 'first');
  assert.equal(await answerOf(`${hostOf(survivor)}:8080/second`), 'first second');
  assert.equal(await platform.run(onAttached(survivor, 'shop', 'second')), 'first second');
  await readArchive(platform, archive);

  for (const n of [other, survivor]) await stop(processes[n - 1], 'SIGKILL');
  await platform.run(`quorlite recover --data n${survivor}/node --yes`);
  const recovered = startMember(survivor);
  await checkData(platform, survivor, 'first second');
  await stop(recovered, 'SIGTERM');

  const restored = startNode(platform, 4, `--restore-from ${archive}`);
  await checkData(platform, 4, 'first second');
  await stop(restored, 'SIGTERM');
}

/** Changes the database and both volumes. Returns the flag for the moment before that. */
async function makeMistakes(platform: Platform): Promise<string> {
  // The cluster's clock may differ a little from this process's.
  await delay(1000);
  const at = `--at ${new Date().toISOString()}`;
  await delay(1000);
  await platform.run(`quorlite shell --command 'DELETE FROM t'`);
  assert.equal(await answerOf(`${hostOf(1)}:8080/mistake`), 'first mistake');
  assert.equal(await platform.run(onAttached(2, 'shop', 'mistake')), 'first mistake');
  return at;
}

/** Lists, exports and forks the volumes as they were. */
async function readPast(platform: Platform, at: string): Promise<void> {
  assert.match(await platform.run('quorlite volume ls --volume data'), /mistake/);
  assert.doesNotMatch(await platform.run(`quorlite volume ls --volume data ${at}`), /mistake/);
  await platform.run(`quorlite volume export past --volume data ${at}
    quorlite volume fork shop fork ${at}`);
  assert.equal(await platform.run('app past'), 'first');
}

async function undoMistakes(platform: Platform, at: string): Promise<void> {
  await platform.run(`quorlite database restore main ${at}
    quorlite volume restore --volume shop ${at}
    quorlite volume restore ${at}`);
  assert.equal(await answerOf(`${hostOf(3)}:8080`), 'first');
}

/** Loads a backup, and brings back a dropped database and a dropped volume. */
async function restoreCopies(platform: Platform): Promise<void> {
  await platform.run(`quorlite backup --db quorlite-volume-data volume.db; test -s volume.db
    quorlite backup main.db; quorlite database create loaded; quorlite load --db loaded main.db
    quorlite database drop loaded --yes; quorlite database restore loaded
    quorlite volume drop fork; quorlite volume undrop fork`);
  await checkRows(2, 'loaded');
  assert.equal(await platform.run(onAttached(3, 'fork', '')), 'first');
}

/** Waits until the archive has all writes, and reads them without a cluster. */
async function readArchive(platform: Platform, archive: string): Promise<void> {
  for (const volume of ['data', 'shop'])
    await eventually(() =>
      platform.run(`rm -rf out; quorlite volume export out --volume ${volume} --from ${archive}
        test "$(app out)" = 'first second'`),
    );
  const count = `new (require('node:sqlite').DatabaseSync)('archived.db')
    .prepare('SELECT count(*) AS n FROM t').get().n`;
  await platform.run(`quorlite restore archived.db --from ${archive}`);
  assert.equal(await platform.run(`node -p "${count}"`), '20000');
}

async function checkData(platform: Platform, n: number, entries: string): Promise<void> {
  assert.equal(await answerOf(`${hostOf(n)}:8080`), entries);
  assert.equal(await platform.run(onAttached(n, 'shop', '')), entries);
  await checkRows(n, 'main');
}

async function checkRows(n: number, db: string): Promise<void> {
  const query = new URLSearchParams({ db, level: 'linearizable', q: READ }).toString();
  const { results } = JSON.parse(await answerOf(`${hostOf(n)}:4001/db/query?${query}`));
  assert.deepEqual(results[0].values, [[20_000, 200_010_000, 1, 5]]);
}

function startNode(platform: Platform, n: number, options: string): ChildProcess {
  return platform.start(
    `n${n}`,
    `quorlite run --id n${n} --data node --http ${hostOf(n)}:4001 --peer ${hostOf(n)}:4002
     --election-timeout 3s --log-level warn ${options}
     --volume data --proxy ${hostOf(n)}:8080=127.0.0.1:3000 -- app data --serve`,
  );
}

/** Returns the command that runs the application once on an attached volume. */
function onAttached(n: number, volume: string, entry: string): string {
  const folder = `n${n}/${volume}`;
  const mount = `quorlite volume mount ${volume} ${folder} --data n${n}/node --wait`;
  return `${mount} -- app ${folder} ${entry}`;
}

function hostOf(n: number): string {
  return `127.0.0.${n}`;
}
