// Tier: service
// Alone: the nodes must report no problem, and slow syncs are one.

// The shipped Compose project under steady writes. `PHASES=lose,restore` makes a short run.

import assert from 'node:assert/strict';

import { must } from '../../../src/base/pure/assert.ts';
import { faultsToRun } from '../faults.ts';
import { awaitNoProblems } from '../no-problems.ts';
import { type EngineCluster, engineTest } from './cluster.ts';
import { importImage, needInstalled } from './images.ts';
import { ProjectClients } from './project/clients.ts';
import { ITEM_KINDS } from './project/history.ts';
import { MARIADB, REDIS, shopImage } from './project/images.ts';
import { awaitStandby, PROJECT_PHASES, PROJECT_VOLUMES } from './project/phases.ts';

needInstalled('docker', 'compose-project');

const ALL_PHASES = 'move,lose,cut,lose,hang,lose,roll,lose,restore,lose,idle-cut,kill,image,backup';
const PHASES = process.env.PHASES?.split(',') ?? faultsToRun(ALL_PHASES.split(','));

for (const name of PHASES)
  assert.ok(name in PROJECT_PHASES, `${name} is none of ${Object.keys(PROJECT_PHASES).join()}`);

engineTest(
  {
    file: import.meta.filename,
    name: 'MariaDB, Redis and uploads lose nothing behind one address, and no read is stale',
    engine: 'docker',
    hasWitness: true,
    hasProxies: true,
    applications: [],
  },
  async (cluster) => {
    await deploy(cluster);
    await using clients = new ProjectClients(cluster.hosts);
    await clients.written(10);
    await clients.read();
    await checkReports(cluster);
    for (const name of PHASES) await runPhase(name, cluster, clients);
    const { writes, reads } = clients.history;
    for (const kind of ITEM_KINDS) {
      const counts = [writes, reads].map((all) => all.filter((one) => one.kind === kind).length);
      cluster.report(`${kind}: ${counts[0]} acknowledged and none lost; ${counts[1]} reads`);
    }
    assert.deepEqual(
      reads.filter((read) => clients.history.isStale(read)),
      [],
    );
    await cluster.shows(cluster.hosts[0], 'quorlite doctor cluster', /shop-db/);
    await awaitNoProblems((command) => cluster.hosts[0].sh(command));
  },
);

async function deploy(cluster: EngineCluster): Promise<void> {
  const { hosts } = cluster;
  for (const image of [shopImage(1), MARIADB, REDIS]) await importImage(image, 'docker', hosts);
  await hosts[0].sh(`for name in ${PROJECT_VOLUMES}; do quorlite volume create $name; done`);
  for (const host of hosts) {
    host.ship('shop-compose.service');
    host.ship('compose.yaml', '/srv/shop');
    host.write('/srv/shop/VERSION', '1\n');
    host.write('/srv/shop/.env', 'DB_PASSWORD=only-for-this-test\n');
    await host.sh('systemctl enable --now shop-compose');
  }
  await cluster.active();
}

async function checkReports(cluster: EngineCluster): Promise<void> {
  const active = await cluster.active();
  await cluster.shows(active, 'quorlite volume list', new RegExp(`shop-db .*${active.id}`));
  await cluster.shows(active, 'quorlite volume status shop-files', /n\d +ready +1/);
  await active.until('quorlite doctor cluster | grep -q /scratch');
  await active.sh('quorlite volume set shop-files --accept-local /scratch');
  for (const port of [18_000, 18_001]) await assert.rejects(fetch(`http://${active.host}:${port}`));
}

async function runPhase(
  name: string,
  cluster: EngineCluster,
  clients: ProjectClients,
): Promise<void> {
  const { history, failedWrites } = clients;
  const active = await cluster.active();
  const standby = must(
    cluster.hosts.find((host) => host !== active),
    () => 'No standby',
  );
  await awaitStandby(standby);
  const beganMs = Date.now();
  cluster.note(`${name} ${active.id}`);
  await PROJECT_PHASES[name]({ cluster, clients, active, standby });
  await cluster.ready();
  await clients.written(10);
  await clients.read();
  await clients.checkContents();
  const reads = history.reads.filter(({ endedMs }) => endedMs >= beganMs);
  const stale = reads.filter((read) => history.isStale(read));
  const seconds = (history.longestPauseMs(beganMs) / 1000).toFixed(1);
  cluster.report(
    `${name}: writes paused for ${seconds} s, and ${clients.failedWrites - failedWrites} failed; ` +
      `${stale.length} of ${reads.length} reads were stale`,
  );
}
