import { assert, must } from '../../src/base/pure/assert.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { VERSION } from '../../src/base/pure/version.ts';
import { isOperational, nullIf } from '../../src/base/system/failures.ts';
import type { Manifest } from '../../src/cluster/archive/manifest.ts';
import { newerInArchive } from '../../src/cluster/archive/newer.ts';
import { loadRecovery } from '../../src/cluster/databases/recovery.ts';
import {
  remainsOf,
  readSurvivingCatalog,
  survivedForWriter,
} from '../../src/cluster/databases/surviving-data.ts';
import { listedIn, moveLogEnds, optionsOf } from '../../src/cluster/databases/survivor.ts';
import { lastWriteMsOf } from '../../src/cluster/local/node-logs.ts';
import { openDatabase } from '../../src/database/open.ts';
import { decideRecovery } from '../../src/node/recovery/decision.ts';
import { configIn } from '../../src/replication/host/groups/hosted-group.ts';
import { CLUSTER_GROUP } from '../../src/replication/host/node-ports.ts';
import { openStorage } from '../../src/replication/host/open-storage.ts';
import { applyLog } from '../../src/replication/host/read-catalog.ts';
import { makeClusterAlone, type RecoveryPurpose } from '../../src/replication/host/recover.ts';
import { examineDatabases } from '../../src/replication/host/survivor.ts';
import { SnapshotStore } from '../../src/replication/journal/snapshots.ts';
import type { Lifetime } from '../common/lifetime.ts';
import type { Cluster } from './cluster.ts';
import { DATA, type Machine } from './machine.ts';
import type { World } from './world.ts';
// A node loads this when it needs it, and the simulated time would not wait for the file.
import '../../src/node/recovery/finish.ts';

/** The options of the command. */
type RecoverFlags = {
  readonly purpose: RecoveryPurpose;
  readonly acceptsLoss: boolean;
  readonly archive?: Manifest | undefined;
};

/** Loses all other machines, and recovers `machine`. */
export async function recover(
  cluster: Cluster,
  machine: Machine,
  acceptsLoss = false,
): Promise<void> {
  cluster.world.violate('restored', await tryRecover(cluster, machine, acceptsLoss));
  machine.start();
}

/** Like `recover`, but the machine stays off. Returns the command's refusal, or null. */
export async function tryRecover(
  cluster: Cluster,
  machine: Machine,
  acceptsLoss: boolean,
): Promise<string | null> {
  const { world, bucket } = cluster;
  cluster.lose(machine);
  const reader = bucket.isDown ? null : await bucket.read().catch(nullIf(isOperational));
  return runRecover(world, machine, { purpose: 'replace', acceptsLoss, archive: reader?.manifest });
}

/** The machine may lose power while its node ends the recovery. */
export async function interruptStart(world: World, machine: Machine): Promise<void> {
  const draw = world.drawFor('end of the recovery');
  while (draw.percent(60)) {
    await world.sleep(draw.exponential(draw.pick([100, 600])));
    machine.crash('power');
    world.count('ends of a recovery interrupted');
    machine.start();
  }
}

/**
 * Does what `quorlite recover` does. The machine may lose power meanwhile, and the operator then
 * repeats the command. Returns its refusal, or null.
 */
export async function runRecover(
  world: World,
  machine: Machine,
  flags: RecoverFlags,
): Promise<string | null> {
  let refusal = null as string | null;
  const draw = world.drawFor(`recover ${world.now}`);
  for (let isDone = false; !isDone;) {
    const lifetime = world.newLifetime(machine.number);
    const patienceMs = draw.percent(40) ? draw.exponential(100) : 60_000;
    const ended = command(machine, lifetime, flags).then((text) => {
      refusal = text;
      return world.sleep(lifetime.time - world.now);
    });
    isDone = await Promise.race([
      ended.then(() => true),
      world.sleep(patienceMs).then(() => false),
    ]);
    lifetime.end();
    machine.disk.onProcessEnd(world.now);
    machine.disk.onPowerLoss(world.now);
    world.count(isDone ? 'recoveries' : 'recoveries interrupted');
  }
  return refusal;
}

/** The steps of `openSurvivor`, without the lock and the copy, which need a real file system. */
async function command(
  machine: Machine,
  lifetime: Lifetime,
  { purpose, acceptsLoss, archive }: RecoverFlags,
): Promise<string | null> {
  const ports = { ...machine.portsFor(lifetime), logger: silentLogger };
  const { disk, clock, random } = ports;
  const ignored = { onFatal: () => {}, onSpace: () => {}, logger: silentLogger, defaultId: '' };
  const place = { disk, clock, random, path: DATA, id: null, version: VERSION };
  const storage = openStorage({ ...place, ...ignored, journal: { segmentBytes: 65_536 } });
  const { directory } = storage;
  const stored = {
    storage,
    snapshots: SnapshotStore.open({ disk, clock, directory: directory.snapshotsPath }),
  };
  const options = optionsOf(ports);
  const open = (path: string) => openDatabase({ ...options, directory: path });
  const catalog = await open(directory.databasePath(CLUSTER_GROUP));
  await applyLog(catalog, stored, CLUSTER_GROUP);
  const found = await readSurvivingCatalog(catalog);
  const records = found.catalog.databases;
  const listed = listedIn(records);
  await catalog.close();
  const opened = new Map<typeof catalog, number | undefined>();
  const openMachine = async (path: string) => {
    const database = await open(path);
    opened.set(database, database.main.mark?.index);
    return database;
  };
  const groups = await examineDatabases(stored, listed, { openMachine, lastWriteMsOf });
  // The command may still refuse, and the log may have entries that never commit.
  for (const [{ main }, index] of opened)
    assert(main.mark?.index === index, () => `The examination has changed ${main.place.path}`);
  const unfinished = loadRecovery(disk, DATA);
  const data = { cluster: directory.clusterOfData, found, databases: groups, unfinished };
  const own = survivedForWriter(data, archive?.cluster ?? null);
  const config = configIn(must(storage.restored(CLUSTER_GROUP), () => 'No catalog'));
  const { node: id, incarnation, cluster } = directory;
  const decision = decideRecovery({
    ...remainsOf({ id, incarnation, cluster, config }, found.catalog, groups),
    others: [],
    successor: directory.notes.successor?.cluster ?? null,
    newer: own !== null && archive?.cluster === own.cluster ? newerInArchive(archive, own) : [],
    isArchiveGrowing: false,
    isArchiveUnreadable: false,
    earlier: own?.archive ?? 'optional',
    acceptsLoss: acceptsLoss || purpose === 'separate',
  });
  if (decision.kind === 'refuse') return decision.text;
  const survived = own && { ...own, archive: decision.archive };
  const { newestId } = found.catalog;
  const origins = purpose === 'separate' ? directory.addOrigin() : [];
  await makeClusterAlone(storage, { random, purpose, nowMs: clock.calendar() }, () =>
    moveLogEnds(ports, stored, { groups, records, origins, survived, newestId }),
  );
  storage.journal.close();
  return null;
}
