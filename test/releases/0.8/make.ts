// Writes the files of data/ that are missing, with release 0.8 itself. It needs strace, and the
// programs of helm.ts. As root:
//
//   unshare --mount --net --pid --fork --mount-proc node test/releases/0.8/make.ts

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { checkout } from '../../../scripts/release/checkout.ts';
import type {
  PersistentVolume,
  PersistentVolumeClaim,
} from '../../../src/volume/kubernetes/api/objects.ts';
import type { Program } from '../../cluster/program.ts';
import { sh } from '../../volume/volume-test.ts';
import { archivedContent, archiveOf, contentOf, stop, VOTERS } from '../0.4/setup.ts';
import { killMachines } from '../0.5/machines.ts';
import {
  describeExport,
  describeVolume,
  mount,
  setVariables,
  volumeCommand,
} from '../0.6/nodes.ts';
import { KUBELET_DIRECTORY } from '../0.7/kubernetes.ts';
import { ITEMS, killForPack, type ShopContent, writesOf } from '../0.7/setup.ts';
import { makeData } from '../data.ts';
import { releaseOf } from '../releases.ts';
import { address, type Site } from '../site.ts';
import { renderChart, type RenderedChart } from './helm.ts';
import * as setup from './setup.ts';

const { durabilitiesOf, lossesOf, loseWrite, startVoter, startWithoutHistory } = setup;

/** What the cluster had at a time. */
export interface Moment extends ShopContent {
  readonly at: string;
}

/**
 * Three nodes that were killed while n2 held `shop` and `fast`, whose durability is `fsync`. The
 * log of `shop.app` has a staged commit, and ends with the pages of another that is not decided.
 */
export interface KeptCluster {
  /** Before the first staged commit. */
  readonly first: Moment;
  readonly shop: readonly string[];
  readonly fast: readonly string[];
  readonly losses: readonly setup.Loss[];
  /** The newest loss, which is no longer listed. */
  readonly dismissed: setup.Loss;
  readonly endMs: number;
}

/** Three nodes. n1 was killed while it caught up, and only its pin is a consistent state. */
export interface KeptPin {
  readonly pinned: ShopContent;
  readonly last: ShopContent;
  readonly endMs: number;
}

/** n1, which was behind when it was recovered, and the archive that it has continued since. */
export interface KeptArchive {
  /** One that n1 had, one that it had missed, and one after the recovery. */
  readonly moments: readonly [Moment, Moment, Moment];
  readonly endMs: number;
}

/** The Secret and the machine of the chart `installed`, on which a pod used the claim `data`. */
export interface KeptChart {
  readonly charts: Readonly<Record<'least' | 'trial' | 'installed', RenderedChart>>;
  readonly entries: readonly string[];
  readonly claims: readonly PersistentVolumeClaim[];
  readonly persistentVolumes: readonly PersistentVolume[];
  readonly endMs: number;
}

/** Longer than a volume and the archive delay any change. */
const SETTLE_MS = 4000;

/** It changes 2.8 MB, which SQLite writes only at the commit. A commit above 2 MiB is staged. */
const LARGE_COMMIT = `PRAGMA cache_size = -20000;
  INSERT INTO t SELECT printf('%-4000d', value) FROM generate_series(1, 700)`;

/** With `restoreFrom` in the chart `trial`, each value differs from its default. */
const VALUES = {
  machines: 1,
  image: 'example.com/quorlite:kept',
  imagePullSecrets: [{ name: 'login' }],
  archive: 'file:///srv/archive',
  dataDir: '/var/mnt/quorlite',
  kubeletDir: KUBELET_DIRECTORY,
  httpPort: Number(new URL(`http://${address(1)}`).port),
  peerPort: Number(new URL(`http://${address(2)}`).port),
  options: { memory: '2GiB', 'election-timeout': '3s' },
  resources: { requests: { cpu: 1, memory: '1Gi' } },
  storageClasses: {
    strict: {
      name: 'safe',
      isDefault: true,
      reclaimPolicy: 'Retain',
      parameters: { owner: '1:2' },
    },
    fsync: { name: 'fast', isDefault: true, reclaimPolicy: 'Retain', parameters: { cache: 'tmp' } },
  },
  podMonitor: { enabled: true, labels: { release: 'prometheus' } },
  instance: 'shop',
};

await sh('/', 'ip link set lo up');
await makeData('0.8', {
  cluster: makeCluster,
  continued: makeContinued,
  chart: makeChart,
  pinned: makePinned,
});

async function makeCluster(site: Site): Promise<KeptCluster> {
  await using _ = { [Symbol.asyncDispose]: () => killForPack(site) };
  const { folder, first } = await startShop(site);

  await volumeCommand(site, 'create fast --durability fsync');
  const fastFolder = await mount(site, 'fast', 2);
  await sh(fastFolder, `${writesOf('synced')}; sync large synced app.db .`);
  const fast = await describeVolume(fastFolder);
  assert.deepEqual(await durabilitiesOf(site), { fast: 'fsync', shop: 'strict' });

  for (const name of ['queued', 'dismissed'])
    await site.json(1, `POST /databases/${name}/create`, {});
  const losses = [await loseWrite(site, 'main'), await loseWrite(site, 'queued')];
  const dismissed = await loseWrite(site, 'dismissed');
  await site.run(['dismiss', String(dismissed.id)]);
  for (const n of VOTERS)
    await site.eventually(async () => assert.deepEqual(await lossesOf(site, n), losses));

  const committed = await stage(site, folder, '10s');
  assert.deepEqual(await once(committed, 'exit'), [0, null]);
  assert.equal(await rowCountOf(site), 701);
  const shop = await describeVolume(folder);
  await pause(SETTLE_MS);
  const undecided = await stage(site, folder, '600s');
  await site.kill();
  undecided.kill('SIGKILL');
  return { first, shop, fast, losses, dismissed, endMs: Date.now() };
}

async function makePinned(site: Site): Promise<KeptPin> {
  await using _ = { [Symbol.asyncDispose]: () => killForPack(site) };
  const { nodes, folder, first: pinned } = await startShop(site, startWithoutHistory);
  await stop(nodes[0]);
  await sh(folder, 'rm large; for n in 1 2 3 4; do printf %300000s $n > blob$n; done');
  const last = await write(site, 2, folder, 'missed');
  for (const n of [2, 3]) {
    for (const name of ['quorlite-volume-shop', 'shop.app'])
      await site.json(n, `POST /snapshot?db=${name}`);
  }

  await stopWhenPinIsNeeded(site, startWithoutHistory(site, 1));
  return { pinned, last, endMs: Date.now() };
}

async function makeContinued(site: Site): Promise<KeptArchive> {
  await using _ = { [Symbol.asyncDispose]: () => killForPack(site) };
  const { nodes, folder, first } = await startShop(site);
  await stop(nodes[0]);
  const missed = await write(site, 2, folder, 'missed');
  await killForPack(site);
  await sh(site.directory, 'rm -r n2 n3');

  const line = `recover --data n1 --archive ${archiveOf(site)} --yes --json`;
  const { cluster, recovered, plan } = JSON.parse((await site.run(line.split(' '))).stdout);
  assert.notEqual(recovered ?? cluster, cluster);
  assert.partialDeepStrictEqual(plan, [{ name: 'shop', outcome: 'from archive' }]);
  startVoter(site, 1);
  await site.ready(1);
  const continued = await write(site, 1, await mount(site, 'shop', 1), 'continued');
  await killMachines(site);

  const moments = [first, missed, continued] as const;
  for (const { at, main, shop } of moments) {
    assert.equal(await archivedContent(site, 'main', at), main);
    assert.deepEqual(
      await describeExport(site, 'shop', '--from', archiveOf(site), '--at', at),
      shop,
    );
  }
  return { moments, endMs: Date.now() };
}

/** The keys in the folder `cluster` are used nowhere else. */
async function makeChart(site: Site): Promise<KeptChart> {
  await using stack = new AsyncDisposableStack();
  stack.defer(() => killForPack(site));
  const root = await checkout(releaseOf('0.8').commit);
  const trial = { machines: 3, restoreFrom: 's3://backups/shop' };
  const defaults = fs.readFileSync(`${root}/deploy/helm/values.yaml`, 'utf8');
  assert.deepEqual(
    new Set(Object.keys({ ...VALUES, ...trial })),
    new Set(defaults.match(/^\w+/gm)),
  );
  const charts = {
    least: renderChart(root, { machines: 3 }),
    trial: renderChart(root, trial),
    installed: renderChart(root, VALUES),
  };

  fs.mkdirSync(site.path('backups/archive'), { recursive: true });
  await site.run(['init', '--dir', 'cluster', '--helm']);
  const kubernetes = await setup.installChart(stack, site, charts.installed);
  kubernetes.createClaim('data', { storageClassName: 'fast' });
  const folder = await kubernetes.mount('data');
  await sh(folder, `${writesOf('data')}; sync large data app.db .`);
  const entries = await describeVolume(folder);
  assert.deepEqual(Object.values(await durabilitiesOf(site)), ['fsync']);
  await pause(SETTLE_MS);
  return {
    charts,
    entries,
    claims: kubernetes.objects.list('PersistentVolumeClaim'),
    persistentVolumes: kubernetes.objects.list('PersistentVolume'),
    endMs: Date.now(),
  };
}

/** Starts three new nodes, and gives them their first writes. n2 has `shop` in `folder`. */
async function startShop(
  site: Site,
  start = startVoter,
): Promise<{ nodes: Program[]; folder: string; first: Moment }> {
  fs.mkdirSync(site.path('archive'));
  setVariables(site);
  const nodes = VOTERS.map((n) => start(site, n));
  await site.ready(...VOTERS);
  await site.eventually(() => volumeCommand(site, 'create shop'));
  const folder = await mount(site, 'shop', 2);
  return { nodes, folder, first: await write(site, 2, folder, 'first') };
}

/** Adds `word` to `main`, and to the volume that node `n` has mounted. */
async function write(site: Site, n: number, folder: string, word: string): Promise<Moment> {
  await site.json(n, 'POST /db/execute', [ITEMS, ['INSERT INTO item (value) VALUES (?)', word]]);
  await sh(folder, writesOf(word));
  const shop = await describeVolume(folder);
  await pause(SETTLE_MS);
  return { at: new Date().toISOString(), main: await contentOf(site, 'main', n), shop };
}

/**
 * Starts a large commit, which waits for `delay` before it deletes its journal. Resolves when each
 * node has its pages in the log, and asserts that queries do not see them.
 */
async function stage(site: Site, folder: string, delay: string): Promise<ReturnType<typeof spawn>> {
  const lastIndexOf = (n: number): Promise<number> =>
    site.json(n, 'GET /status?db=shop.app&key=store.raft.last_log_index');
  const rowCount = await rowCountOf(site);
  const index = await lastIndexOf(2);
  const trace = ['-o', '/dev/null', '-e', `inject=/^unlink:delay_enter=${delay}`];
  const child = spawn('strace', [...trace, 'sqlite3', 'app.db', LARGE_COMMIT], { cwd: folder });
  for (const n of VOTERS)
    await site.eventually(async () => assert.ok((await lastIndexOf(n)) >= index + 2));
  assert.equal(await rowCountOf(site), rowCount);
  assert.equal(child.exitCode, null);
  return child;
}

async function rowCountOf(site: Site): Promise<unknown> {
  const line = 'POST /db/query?db=shop.app&level=none';
  const { results } = await site.json<{ results: { values: number[][] }[] }>(2, line, [
    'SELECT count(*) FROM t',
  ]);
  return results[0].values[0][0];
}

/** Suspends n1 after each change to its databases, and leaves it so once it needs its pin. */
async function stopWhenPinIsNeeded(site: Site, node: Program): Promise<void> {
  // The node installs a snapshot by renames. A pause after each leaves time to suspend it.
  const slowed = ['-e', 'trace=/^rename', '-e', 'inject=/^rename:delay_exit=300ms'];
  spawn('strace', ['-o', '/dev/null', '-f', '-p', String(node.pid), ...slowed]);
  let seen = '';
  for (const deadlineMs = Date.now() + 90_000; Date.now() < deadlineMs; await pause(5)) {
    const files = fs.globSync(site.path('n1/databases/*/main.{*.tmp,*.next}')).join();
    if (files === seen || fs.globSync(site.path('n1/pinned/*.db')).length === 0) continue;
    seen = files;
    node.signal('SIGSTOP');
    if (await isPinNeeded(site)) return;
    node.signal('SIGCONT');
  }
  assert.fail(`n1 has never needed its pin. Run this script again\n${node.stderr}`);
}

/** Whether a recovery of n1 finds a consistent state of `shop` only with the folder `pinned`. */
async function isPinNeeded(site: Site): Promise<boolean> {
  using copy = fs.mkdtempDisposableSync(site.path('copy-'));
  const outcome = async (): Promise<string | undefined> => {
    const words = ['recover', '--data', copy.path, '--dry-run', '--json', '--accept-loss'];
    const { stdout, stderr } = await site.start(words).ended();
    assert.notEqual(stdout, '', stderr);
    const { plan } = JSON.parse(stdout) as { plan: { name: string; outcome: string }[] };
    return plan.find(({ name }) => name === 'shop')?.outcome;
  };
  await sh(site.directory, `cp -a n1/. ${copy.path}`);
  if ((await outcome()) !== 'goes back') return false;
  fs.rmSync(`${copy.path}/pinned`, { recursive: true });
  return (await outcome()) === 'unproven';
}
