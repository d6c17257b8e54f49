// Tier: service

// Follows docs/guide/upgrading.md, and "Upgrade quorlite" in docs/guide/containers.md. The
// shop runs under the unit for Compose. PocketBase is a single container, which Docker restarts.

import assert from 'node:assert/strict';

import { checkout } from '../../../scripts/release/checkout.ts';
import { VERSION } from '../../../src/base/pure/version.ts';
import { PREVIOUS } from '../../releases/releases.ts';
import { ARCHIVE_URL, type EngineCluster, engineTest, urlOf } from './cluster.ts';
import { currentArchive, previousExecutable } from './executables.ts';
import { needInstalled, POCKETBASE, SHOP } from './images.ts';
import type { EngineMachine } from './machine.ts';
import { SteadyWriters } from './steady-writers.ts';
import { inspectVolume } from './trial.ts';
import { writeShopFiles } from './units.ts';
import { checkRecords } from './writers.ts';

needInstalled('docker', 'huey', 'pocketbase');

const TARBALL = currentArchive();
const OLD_ROOT = await checkout(PREVIOUS.commit);

const RUN_POCKETBASE = `docker run -d --restart unless-stopped -p 8090:8090 \
  --mount volume-driver=quorlite,source=pocketbase,target=/data localhost/pocketbase:1`;

const BACK_UP = `names=$(quorlite database list)
  for name in $names; do quorlite backup "/backup-$name.db" --db "$name"; done; ls /backup-*`;

const RESTART = 'systemctl restart quorlite';

/** Runs `work` under load, and waits until all nodes and applications have recovered. */
type Step = (name: string, work: () => Promise<unknown>) => Promise<void>;

engineTest(
  {
    file: import.meta.filename,
    name: `two machines and a witness of ${PREVIOUS.version} are upgraded while containers write`,
    engine: 'docker',
    hasWitness: true,
    hasArchive: true,
    executable: await previousExecutable(),
    applications: [SHOP, POCKETBASE],
  },
  async (cluster) => {
    await startApplications(cluster);
    await using running = new AsyncDisposableStack();
    const loads = cluster.plan.applications.map((application) =>
      running.use(new SteadyWriters(application, cluster.hosts)),
    );
    const step = stepsUnder(cluster, loads);
    await step('write on the old release', () => cluster.holderOf(SHOP.name));
    const beforeUpgrade = new Date();
    await upgradeNodes(cluster, step);
    await useNewRelease(cluster, step);
    await running.disposeAsync();
    for (const load of loads) {
      const { name } = load.application;
      cluster.report(`${name} has all ${await load.checkAll(await cluster.holderOf(name))}`);
      await inspectVolume(cluster, load.application, new Set());
    }
    await checkArchive(cluster, [beforeUpgrade, new Date()]);
  },
);

/** Starts the shop on n1, and PocketBase on n2. */
async function startApplications(cluster: EngineCluster): Promise<void> {
  const [n1, n2] = cluster.hosts;
  for (const host of cluster.hosts) {
    writeShopFiles(host, 'compose', OLD_ROOT);
    await host.sh('systemctl enable --now shop-compose');
    assert.equal(await cluster.holderOf(SHOP.name), n1);
  }
  await n2.sh(RUN_POCKETBASE);
  await POCKETBASE.setUp?.(urlOf(POCKETBASE, await cluster.serving(POCKETBASE)));
}

function stepsUnder(cluster: EngineCluster, loads: readonly SteadyWriters[]): Step {
  return async (name, work) => {
    cluster.note(name);
    const beganMs = Date.now();
    await work();
    await cluster.ready();
    // Only a standby that has caught up can take over.
    await cluster.hosts[0].until('quorlite status');
    for (const load of loads) await load.written();
    const pauses = loads.map((one) => `${one.application.name} ${one.longestPauseMs(beganMs)} ms`);
    cluster.report(`${name}; longest pauses: ${pauses.join(', ')}`);
  };
}

async function upgradeNodes(cluster: EngineCluster, step: Step): Promise<void> {
  const [n1, n2, witness] = cluster.machines;
  await step('back up', () => cluster.shows(n1, BACK_UP, /backup-shop\.shop\.db/));
  await step('install the executable', () => installExecutable(cluster));
  await checkUpgraded(cluster, []);
  await step('restart the standby', () => n2.sh(RESTART));
  // A lost machine would come back with the new release.
  await step('cut off the old node', async () => {
    assert.equal(await cluster.holderOf(SHOP.name), n1);
    cluster.cutOff(n1);
    await cluster.holderOf(SHOP.name, n1);
    cluster.heal();
  });
  await step('lose the new node', () => loseHolder(cluster, n2));
  await checkUpgraded(cluster, [n2]);
  await step('restart the witness', () => witness.sh(RESTART));
  await step('restart the active node', () => n1.sh(RESTART));
  await checkUpgraded(cluster, cluster.machines);
  cluster.note(await n1.until('quorlite doctor cluster'));
}

async function useNewRelease(cluster: EngineCluster, step: Step): Promise<void> {
  const first = await cluster.holderOf(SHOP.name);
  const [second] = cluster.hosts.filter((host) => host !== first);
  await step('lose a node after the upgrade', () => loseHolder(cluster, first));
  for (const host of [first, second]) {
    writeShopFiles(host, 'compose');
    await step(`replace the unit of ${host.id}`, () =>
      host.sh('systemctl daemon-reload; systemctl restart shop-compose'),
    );
  }
  const holder = await cluster.holderOf(SHOP.name);
  await step('lose a node under the new unit', () => loseHolder(cluster, holder));
  for (const host of cluster.hosts) await host.until(`curl -sf ${urlOf(SHOP, host)}${SHOP.health}`);
}

/** Checks that the archive has one past, and each volume as it was at each of the times. */
async function checkArchive(cluster: EngineCluster, times: readonly Date[]): Promise<void> {
  const [n1] = cluster.hosts;
  for (const { name, databases } of cluster.plan.applications) {
    const latest = await cluster.holderOf(name);
    const { record } = cluster.writesTo(name).at(-1) ?? assert.fail(`${latest.id} has no record`);
    const exported = `rm -rf /out; quorlite volume export ${name} /out --from ${ARCHIVE_URL}`;
    await n1.until(`${exported} && grep -qF '${record.trimEnd()}' /out/writers`);
    for (const time of times) {
      await n1.sh(`${exported} --at ${time.toISOString()}`);
      for (const path of Object.values(databases))
        assert.equal(await n1.sh(`sqlite3 /out/${path} 'PRAGMA integrity_check'`), 'ok');
      const file = await n1.sh('cat /out/writers');
      const writes = cluster.writesTo(name);
      const before = writes.filter(({ endedMs }) => endedMs < time.getTime());
      const after = writes.filter(({ beganMs }) => beganMs > time.getTime());
      checkRecords(before, file);
      assert(after.length > 0, `${name} has no record after ${time.toISOString()}`);
      assert(file.length <= after[0].offset, `${name} has later records`);
      cluster.report(
        `the archive has ${before.length} records of ${name} at ${time.toISOString()}`,
      );
    }
  }
  cluster.note(await n1.sh(`quorlite archive verify ${ARCHIVE_URL}`));
  assert.doesNotMatch(JSON.stringify((await cluster.status()).problems), /archive|lost-writes/);
}

async function installExecutable({ machines }: EngineCluster): Promise<void> {
  const [first] = machines;
  first.copy(TARBALL, '/new/archive.tar.gz');
  await first.sh(`cd /new; tar -xf archive.tar.gz quorlite
    ./quorlite init --dir /cluster --executable quorlite`);
  for (const machine of machines) {
    machine.copy(first.pathOf(`/cluster/update-1/${machine.id}`), '/update');
    await machine.sh('sh /update/install; rm -r /update');
  }
}

/** Ends the shop's machine, and boots it again when the other machine has the volume. */
async function loseHolder(cluster: EngineCluster, machine: EngineMachine): Promise<void> {
  assert.equal(await cluster.holderOf(SHOP.name), machine);
  // A machine without power closes no connection.
  cluster.cutOff(machine);
  await machine.kill();
  await cluster.holderOf(SHOP.name, machine);
  cluster.heal();
  await machine.boot();
}

/** Checks which executable each node runs. */
async function checkUpgraded(
  cluster: EngineCluster,
  upgraded: readonly EngineMachine[],
): Promise<void> {
  for (const machine of cluster.machines) {
    const version = await machine.sh('/proc/$(systemctl show -P MainPID quorlite)/exe --version');
    const expected = upgraded.includes(machine) ? VERSION : PREVIOUS.version;
    assert(version.includes(expected), `${machine.id} runs ${version}, and not ${expected}`);
  }
}
