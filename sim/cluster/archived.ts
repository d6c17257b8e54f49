/** Checks the archive after the faults, after `quorlite recover`, and by a new cluster from it. */

import { isDeepStrictEqual } from 'node:util';

import { messageOf } from '../../src/base/pure/errors.ts';
import { Archive } from '../../src/cluster/archive/branches/archive.ts';
import { type BranchId, isSettled, ROOT } from '../../src/cluster/archive/branches/records.ts';
import { chooseByName } from '../../src/cluster/archive/choose.ts';
import { numberOf } from '../../src/cluster/archive/encrypted-store.ts';
import { groupsIn } from '../../src/cluster/archive/holders.ts';
import { openArchive } from '../../src/cluster/archive/restore.ts';
import { examineObject } from '../../src/cluster/archive/scrub/examine.ts';
import type { DatabaseRecord } from '../../src/cluster/catalog/records.ts';
import { settingsAnew } from '../../src/cluster/history/publish.ts';
import type { DatabaseInfo } from '../../src/cluster/local/registry.ts';
import { LATEST } from '../../src/database/history/moment.ts';
import type { Audit } from './audit.ts';
import { CHECK_MS, NOTICE_TIMES, PASS_MS } from './bucket.ts';
import type { Cluster } from './cluster.ts';
import { illnessOf, NOTICE_MS } from './health.ts';
import { Machine, type Running } from './machine.ts';
import { expectBranchLoss } from './other-branches.ts';
import { awaitRestoring } from './phases.ts';
import { recover } from './recover.ts';
import { append } from './rows.ts';
import type { States } from './states.ts';
import { dropMissing, namesElsewhere } from './teams/recovered.ts';

/** The archive may need this long after the faults, also to give up a request that hangs. */
const CATCH_UP_MS = 90_000;

/** The longest retention, the age at which a base is renewed, and some time to delete. */
const EXPIRY_MS = 70_000;

/** Runs all checks of the archive, if the run has one. It ends the cluster. */
export async function checkArchive(cluster: Cluster, states: States, audit: Audit): Promise<void> {
  const { world, bucket } = cluster;
  if (!world.plan.hasArchive) return;
  const draw = world.drawFor('archive');
  let machine = cluster.machines[0] as Machine;
  let mayLackWrites = world.hasLostEntries;
  const check = async (): Promise<void> => {
    const write = {
      client: 'archive',
      what: 'write',
      run: ({ db }: Running) => append(db, 0, false),
    };
    world.violate('available', await cluster.insist(machine, write));
    const lacking = () => lackOf(cluster, machine, states).catch(messageOf);
    world.violate('archive', await world.eventually(CATCH_UP_MS, lacking));
    if (bucket.lost.size > 0) await world.sleep(NOTICE_MS + PASS_MS);
    await audit.check();
    world.violate('archive', await world.eventually(CATCH_UP_MS, () => illnessOf(cluster)));
    for (const branch of await unsettledBranches(cluster))
      if (mayLackWrites || bucket.lost.size > 0)
        await expectBranchLoss(cluster, machine, { branch, text: /this cluster lacks/ });
      else world.violate('archive', `nothing was lost, but the branch ${branch} is not settled`);
  };
  const end = async (keepsGroups: boolean): Promise<void> =>
    states.end((await bucket.read()).manifest.cluster ?? '', keepsGroups);
  await check();
  if (bucket.settings.archiveRetentionMs !== undefined)
    world.violate('archive', await world.eventually(EXPIRY_MS, () => leftOver(cluster)));
  else {
    // A closed branch gets a changed key only after its writer has had the time to answer.
    if (bucket.branch !== ROOT) await world.sleep(NOTICE_TIMES.waitMs + 2 * CHECK_MS);
    const { uploads, summaries, paths } = bucket;
    await world.sleep(5000);
    // The summary that follows the last log object may still have been on its way.
    const owed = Math.min(1, bucket.summaries - summaries);
    const added = bucket.paths.filter((path) => !paths.includes(path));
    if (bucket.uploads > uploads + owed)
      world.violate('archive', `an idle cluster uploads objects: ${added.join()}`);
  }
  if (draw.percent(world.plan.teams === undefined ? 40 : 90) && !world.plan.hasChains) {
    await end(true);
    const missing = world.plan.teams === undefined ? null : namesElsewhere(machine);
    mayLackWrites ||= missing !== null && missing.length > 0;
    await recover(cluster, machine, missing !== null);
    if (missing !== null) await dropMissing(cluster, machine, missing);
    await check();
  }
  if (!world.plan.isScripted && draw.percent(50)) return;
  const before = contentOf(machine, states, -1);
  await end(false);
  machine = await restoreAll(cluster);
  const after = contentOf(machine, states, 0);
  if (after !== before)
    world.violate('archive', `a restored cluster has ${after} instead of ${before}`);
  await check();
}

/** Returns what the archive lacks of the present state, or null. */
async function lackOf(cluster: Cluster, machine: Machine, states: States): Promise<string | null> {
  const reader = await openArchive(cluster.bucket.access);
  const { catalog } = states.partsOf(machine.running as Running).agent;
  if (!isDeepStrictEqual(new Map(reader.manifest.users), new Map(catalog.users.entries())))
    return 'it has other users';
  const groups = groupsIn(reader.manifest);
  const live = groups.filter(({ endedMs }) => endedMs === null);
  if (live.length !== databasesOf(machine).length) return `it has ${live.length} databases`;
  for (const { name, id } of databasesOf(machine)) {
    const { archived, span } = chooseByName(reader, name, LATEST);
    const { index = 0 } = states.of(id).at(-1) ?? {};
    if (!archived.key.endsWith(`-${id}`) || archived.endedMs !== null || span.end.index !== index)
      return `it has ${name} as ${archived.key} up to ${span.end.index}, not ${id} up to ${index}`;
    const record = catalog.databases.get(id) as DatabaseRecord;
    if (!isDeepStrictEqual(archived.settings, settingsAnew(record)))
      return `it has other settings for ${name}`;
  }
  const unfinished = groups.find((one) => one.endedMs !== null && one.ending === null);
  return unfinished === undefined ? null : `the end of ${unfinished.key} is missing`;
}

/** Returns the earlier branches that stay until the operator dismisses them. */
async function unsettledBranches({ bucket }: Cluster): Promise<BranchId[]> {
  const { branches } = await Archive.open(bucket.access);
  const others = branches.filter(({ id }) => id !== bucket.branch);
  return others.filter((branch) => !isSettled(branches, branch)).map(({ id }) => id);
}

/** Returns something that an idle archive must delete when its retention has passed, or null. */
async function leftOver({ bucket }: Cluster): Promise<string | null> {
  const { branches } = await Archive.open(bucket.access);
  // A writer cannot prove that the objects of a damaged branch are its own.
  for (const branch of bucket.lost.size === 0 ? branches : [])
    if (isSettled(branches, branch)) return `it still has the branch ${branch.id}`;
  const { manifest, summarized, store } = await bucket.read();
  const groups = groupsIn(manifest);
  const old = groups.find(({ endedMs, spans }) => endedMs !== null || spans.some(({ log }) => log));
  if (old !== undefined) return `it still has the past of ${old.key}`;
  const bases = groups.flatMap(({ spans }) => spans.map(({ id }) => `base/${id}-`));
  // A writer deletes only what it can prove to be its own.
  const own: string[] = [];
  for (const name of bucket.names.filter((one) => /^(base|log|index)\//.test(one)))
    if ((await examineObject(store, name)) !== null) own.push(name);
  const stray = own.find((name) =>
    name.startsWith('base/')
      ? !bases.some((base) => name.startsWith(base))
      : /^(log|index)\//.test(name) && numberOf(name) < summarized,
  );
  return stray === undefined ? null : `it still has ${stray}`;
}

/** Describes the users, and each database with its settings and its first or last state. */
function contentOf(machine: Machine, states: States, at: 0 | -1): string {
  const users =
    machine.running === null ? [] : states.partsOf(machine.running).agent.catalog.users.entries();
  const databases = databasesOf(machine).map(
    ({ name, id, settings }) =>
      `${name} ${settings.maxBytes} ${settings.changes} ${states.of(id).at(at)?.sum ?? 0}`,
  );
  return [...users, ...databases].join();
}

/** Loses all machines. A new one restores the cluster, and loses power while it does. */
export async function restoreAll(
  cluster: Cluster,
  leastNumber = 9,
  prepare?: (machine: Machine) => Promise<void>,
): Promise<Machine> {
  const { world, machines, bucket } = cluster;
  for (const one of machines) one.retire();
  const alone = {
    number: Math.max(leastNumber, machines.length + 1),
    role: 'voter',
    join: [],
    bootstrapExpect: 0,
    receiver: () => {},
  } as const;
  const machine = new Machine(world, { ...alone, bucket, restores: { at: null } });
  if (prepare !== undefined) await prepare(machine);
  machine.start();
  await awaitRestoring(world, world.drawFor('restore'));
  machine.crash('power');
  machine.start();
  // The first answer must not come before the last database.
  for (const end = world.now + CATCH_UP_MS; machine.running === null && world.now < end;)
    await world.sleep(1);
  const list = { client: 'archive', what: 'list', run: ({ db }: Running) => db.databases.list() };
  world.violate('available', await cluster.insist(machine, list));
  world.count('clusters restored');
  return machine;
}

function databasesOf({ running }: Machine): readonly DatabaseInfo[] {
  return running?.node.databases.known() ?? [];
}
