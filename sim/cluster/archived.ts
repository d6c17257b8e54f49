/** Checks the archive after the faults, after `quorlite recover`, and by a new cluster from it. */

import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import { messageOf } from '../../src/base/pure/errors.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { VERSION } from '../../src/base/pure/version.ts';
import type { Reader } from '../../src/cluster/archive/reader.ts';
import {
  chooseByName,
  groupsIn,
  openArchive,
  rebuildFrom,
} from '../../src/cluster/archive/restore.ts';
import { parseKeys } from '../../src/cluster/archive/vault.ts';
import type { DatabaseInfo } from '../../src/cluster/catalog/registry.ts';
import { LATEST } from '../../src/database/history/moment.ts';
import { PageFile } from '../../src/database/history/page-file.ts';
import { openStorage } from '../../src/replication/host/open-storage.ts';
import { examineGroup, makeClusterAlone } from '../../src/replication/host/recover.ts';
import { SnapshotStore } from '../../src/replication/journal/snapshots.ts';
import { MainFile } from '../../src/sqlite/pages/main-file.ts';
import { SimulatedClock } from '../clock.ts';
import type { Cluster } from './cluster.ts';
import { DATA, Machine, type Running } from './machine.ts';
import { append } from './rows.ts';
import { type States, sumOf } from './states.ts';

/** The archive may need this long after the faults. */
const CATCH_UP_MS = 30_000;

/** Runs all checks of the archive, if the run has one. It ends the cluster. */
export async function checkArchive(cluster: Cluster, states: States): Promise<void> {
  const { world, bucket } = cluster;
  if (bucket.settings.archive === undefined) return;
  const draw = world.drawFor('archive');
  let machine = cluster.machines[0] as Machine;
  await checkContent(cluster, machine, states);
  if (bucket.settings.archiveRetentionMs === undefined) {
    const before = bucket.requests;
    await world.sleep(5000);
    if (bucket.requests > before) world.violate('archive', 'an idle cluster sends requests');
  }
  if (draw.percent(40) && !world.plan.hasChains) {
    await recover(cluster, machine);
    await checkContent(cluster, machine, states);
  }
  if (draw.percent(50)) return;
  machine = await restoreAll(cluster, machine, states);
  await checkContent(cluster, machine, states);
}

async function checkContent(cluster: Cluster, machine: Machine, states: States): Promise<void> {
  const { world } = cluster;
  const write = ({ db }: Running): Promise<void> => append(db, 0, false);
  world.violate(
    'available',
    await cluster.insist(machine, { client: 'archive', what: 'write', run: write }),
  );
  const lacking = (): Promise<string | null> => lackOf(cluster, machine, states).catch(messageOf);
  world.violate('archive', await world.eventually(CATCH_UP_MS, lacking));
  const [reader, draw] = [await read(cluster), world.drawFor('archive states')];
  const own = groupsIn(reader.manifest).filter(({ key }) =>
    reader.manifest.cluster?.startsWith(key.slice(0, 12)),
  );
  for (const archived of draw.shuffle(own).slice(0, 12))
    for (const span of archived.spans) {
      const all = states.of(Number(archived.key.slice(13)));
      const kept = all.filter(({ index }) => span.point.index <= index && index <= span.end.index);
      for (const { index, digest, sum } of draw.shuffle(kept).slice(0, 2)) {
        using pages = new PageFile(new MemoryDisk(), '/pages');
        const point = await rebuildFrom(
          reader,
          { archived, span, moment: { ...LATEST, index } },
          pages,
        );
        world.count('archived states compared');
        if (point.digest !== digest || sumOf(pages) !== sum)
          world.violate('archive', `${archived.name} has another state at index ${index}`);
      }
      if (span !== archived.spans[0]) world.count('archive bases renewed');
    }
}

/** Returns what the archive lacks of the present state, or null. */
async function lackOf(cluster: Cluster, machine: Machine, states: States): Promise<string | null> {
  const reader = await read(cluster);
  if (reader.damage !== null) return reader.damage;
  const users = await machine.ask(({ db }) => db.users.list());
  const names = users.kind === 'done' ? users.value.map(({ username }) => username).join() : '?';
  if (
    reader.manifest.users
      .map(([name]) => name)
      .sort()
      .join() !== names
  )
    return 'it has other users';
  const live = groupsIn(reader.manifest).filter(({ endedMs }) => endedMs === null);
  if (live.length !== databasesOf(machine).length) return `it has ${live.length} databases`;
  for (const { name, id } of databasesOf(machine)) {
    const { archived, span } = chooseByName(reader, name, LATEST);
    const { index = 0 } = states.of(id).at(-1) ?? {};
    if (!archived.key.endsWith(`-${id}`) || archived.endedMs !== null || span.end.index !== index)
      return `it has ${name} as ${archived.key} up to ${span.end.index}, not ${id} up to ${index}`;
  }
  const unfinished = groupsIn(reader.manifest).find(
    (one) => one.endedMs !== null && one.ending === null,
  );
  return unfinished === undefined ? null : `the end of ${unfinished.key} is missing`;
}

/** Loses all other machines, and does with `machine` what `quorlite recover` does. */
async function recover({ world, machines }: Cluster, machine: Machine): Promise<void> {
  for (const one of machines) if (one !== machine) one.retire();
  machine.crash('power');
  const lifetime = world.newLifetime(machine.number);
  const clock = new SimulatedClock({ events: world.events, lifetime, machine: machine.clock });
  const [disk, random] = [machine.disk.mount(lifetime), world.drawFor('recover')];
  const ignored = { onFatal: () => {}, onSpace: () => {}, logger: silentLogger, defaultId: '' };
  const place = { disk, clock, random, path: DATA, id: null, version: VERSION };
  const storage = openStorage({ ...place, ...ignored, journal: { segmentBytes: 65_536 } });
  const snapshots = SnapshotStore.open({ disk, clock, directory: storage.directory.snapshotsPath });
  const kept = [];
  for (const group of storage.directory.groups) {
    const main = await new Promise<MainFile | null>((resolve) => {
      const path = storage.directory.databasePath(group);
      MainFile.open({ disk, clock, path }, ({ result }) => resolve(result));
    });
    kept.push(examineGroup(group, main?.mark?.index ?? 0, { storage, snapshots }));
  }
  await makeClusterAlone(storage, kept, random);
  storage.journal.close();
  await world.sleep(1000);
  lifetime.end();
  machine.disk.onProcessEnd(world.now);
  world.count('recoveries');
  machine.start();
}

/** Loses all machines. A new one restores the cluster, and loses power while it does. */
async function restoreAll(cluster: Cluster, old: Machine, states: States): Promise<Machine> {
  const { world, machines, bucket } = cluster;
  const content = (machine: Machine, at: 0 | -1): string =>
    databasesOf(machine)
      .map(
        ({ name, id, settings }) =>
          `${name} ${settings.maxBytes} ${settings.changes} ${states.of(id).at(at)?.sum ?? 0}`,
      )
      .join();
  const before = content(old, -1);
  for (const one of machines) one.retire();
  states.clear();
  const alone = {
    number: 9,
    role: 'voter',
    join: [],
    bootstrapExpect: 0,
    receiver: () => {},
  } as const;
  const machine = new Machine(world, { ...alone, bucket, restores: true });
  machine.start();
  await world.sleep(world.drawFor('restore').below(1500));
  machine.crash('power');
  machine.start();
  const list = { client: 'archive', what: 'list', run: ({ db }: Running) => db.databases.list() };
  world.violate('available', await cluster.insist(machine, list));
  world.count('clusters restored');
  if (content(machine, 0) !== before)
    world.violate('archive', `a restored cluster has ${content(machine, 0)} instead of ${before}`);
  return machine;
}

function read({ bucket }: Cluster): Promise<Reader> {
  const keys = parseKeys(bucket.settings.archiveKey ?? null);
  return openArchive({ store: bucket.storeFor(null), keys });
}

function databasesOf({ running }: Machine): readonly DatabaseInfo[] {
  return running?.node.databases.known() ?? [];
}
