/**
 * Short stories in which a fault meets the last copy of a past. Random faults rarely do, because
 * three nodes have it.
 */

import type { Task } from '../../../src/base/disk/task.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { OVERDUE_MS } from '../../../src/cluster/background/reports.ts';
import { DatabaseNode } from '../../../src/cluster/local/database-node.ts';
import { PastReceiver } from '../../../src/cluster/past/receiver.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { CRAWL_FACTOR } from '../disks/story.ts';
import { drawQuiet, TIGHT_HISTORY_BYTES, voters } from '../draw-plan.ts';
import { intercept } from '../intercept.ts';
import { DATA, type Machine } from '../machine.ts';
import { append, fileWith, upload } from '../rows.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { SHOP, SolePast } from './sole-past.ts';
import { awaitMember, remove } from './story.ts';

/** Each begins on a cluster of one node. */
export const LAST_COPY_STORIES: readonly Story[] = [
  lastCopy('past/restart', restartWhileLeaving),
  lastCopy('past/silence', silenceWhileLeaving),
  lastCopy('past/absent-keeper', loseOnlyKeeperWithRoom),
  lastCopy('past/no-room', leaveWithoutRoom),
  lastCopy('past/damage', damageOneSource),
  lastCopy('past/disk-error', giveUpBeforeCheckpoint),
  lastCopy('past/silent-spare', silenceSpareKeeper),
  lastCopy('past/short-absence', interruptSource),
  lastCopy('past/return', returnToFormerNodes),
  lastCopy('past/leftovers', upgradeFormerNodes),
  lastCopy('past/drop', loseLeaderOfDrop),
  lastCopy('past/gap', askNodeWithGap),
  lastCopy('past/blackout', losePowerAfterDrop),
  lastCopy('past/loads', loadAnotherOften),
  lastCopy('past/sick-disk', loseHistoryWhileSick, { sync: 'background' }),
];

function lastCopy(
  name: string,
  tell: (past: SolePast) => Promise<void>,
  more: PlanChanges = {},
): Story {
  const script: Story['script'] = async (cluster, states) => {
    using past = new SolePast(cluster, states);
    await awaitMember(cluster, past.first);
    await tell(past);
  };
  const changes = { roles: voters(1), historyBytesMax: TIGHT_HISTORY_BYTES, trailingBytes: 0 };
  return variant({ plan: drawQuiet, script }, name, changes, more);
}

async function restartWhileLeaving(past: SolePast): Promise<void> {
  const { cluster, first } = past;
  await createAndWithhold(past);
  const others = [await past.add(), await past.add()];
  const removal = remove(cluster, first);
  await past.pause(3000);
  for (const machine of cluster.machines) machine.crash('power');
  for (const machine of others) machine.start();
  await past.pause(8000);
  first.start();
  await Promise.all([past.heal(), removal]);
  await past.checkStates();
}

async function silenceWhileLeaving(past: SolePast): Promise<void> {
  const { cluster, first } = past;
  await createAndWithhold(past);
  const others = [await past.add(), await past.add()];
  past.drops = (_, to) => to === first.id;
  const removal = remove(cluster, first);
  await cluster.world.sleep(OVERDUE_MS + 5000);
  for (const machine of cluster.machines) past.checkReport(machine, /no answer from n1/);
  // A removal that waits must not keep a new node out.
  await past.add();
  await Promise.all([past.heal(), removal]);
  await past.heal();
  for (const machine of others) past.checkReport(machine, null);
  await past.checkStates();
}

async function loseOnlyKeeperWithRoom(past: SolePast): Promise<void> {
  await createAndWithhold(past);
  const roomy = await past.add();
  await addTwoWithoutRoom(past);
  roomy.crash('kill');
  const removal = remove(past.cluster, past.first);
  await past.heal();
  roomy.start();
  await Promise.all([awaitMember(past.cluster, roomy), removal]);
  await past.checkStates();
}

async function leaveWithoutRoom(past: SolePast): Promise<void> {
  const { cluster, first } = past;
  await createAndWithhold(past);
  await addTwoWithoutRoom(past);
  await remove(cluster, first);
  await cluster.world.sleep(OVERDUE_MS + 1000);
  for (const machine of cluster.members) past.checkReport(machine, /from n1.*--history-size/);
}

async function damageOneSource(past: SolePast): Promise<void> {
  const intact = await past.add();
  await createAndWithhold(past);
  await past.inside(past.first, ({ opened: { disk } }) => {
    const names = disk.list(`${DATA}/history`).filter((one) => one.startsWith(`${past.group}-`));
    for (const name of names) {
      const file = disk.open(`${DATA}/history/${name}`, 'existing');
      file.write(Uint8Array.of(1, 2, 3, 4), file.size() - 4);
      file.close();
    }
  });
  past.drops = (_, to) => to === intact.id;
  await past.add();
  await past.pause(4000);
  await past.heal();
  for (const machine of [past.first, intact]) await past.forget(machine);
  await past.checkStates();
}

async function giveUpBeforeCheckpoint(past: SolePast): Promise<void> {
  const other = await past.add();
  await past.create(0);
  await past.inside(past.first, ({ history }) => history.giveUp(past.group, 'a write has failed'));
  await past.heal();
  await past.forget(other);
  await past.checkStates();
}

/** A node whose disk crawls fetches no history until it is well again. */
async function loseHistoryWhileSick(past: SolePast): Promise<void> {
  const { cluster, first } = past;
  const { world } = cluster;
  const well = [first, await past.add()];
  const sick = await past.add();
  const { disks } = past.partsOf(sick).node.opened;
  const keepBusy = (): Promise<unknown> =>
    cluster.ask(first, {
      client: SHOP,
      what: 'write',
      run: ({ db }) => append(db, Math.floor(world.now), false),
    });
  await past.create(0);
  sick.disk.condition.slowFactor = CRAWL_FACTOR;
  const complaint = await world.eventually(30_000, async () => {
    await keepBusy();
    return disks.problem === null ? `${sick.id} does not fall sick` : null;
  });
  world.violate('disks', complaint);
  past.drops = (kind, to) => {
    if (kind === 'offer' && to !== sick.id && disks.problem !== null)
      world.violate('disks', `${sick.id} fetches history onto its sick disk`);
    return false;
  };
  await past.inside(sick, ({ history }) => history.giveUp(past.group, 'a write has failed'));
  for (const endMs = world.now + 10_000; world.now < endMs; await past.pause(300)) await keepBusy();
  sick.disk.condition.slowFactor = 1;
  await past.pause(15_000);
  await past.heal();
  for (const machine of well) await past.forget(machine);
  await past.checkStates();
}

async function silenceSpareKeeper(past: SolePast): Promise<void> {
  const { cluster } = past;
  await past.add();
  const lost = await past.add();
  await past.create(3);
  await past.demand(past.first, 'drop', ({ db }) => db.databases.drop(SHOP));
  const spare = await past.add();
  past.drops = (_, to) => to === spare.id;
  lost.crash('kill');
  await remove(cluster, lost);
  await past.pause(4000);
  await past.heal();
  if (past.partsOf(spare).node.history.standingOf(past.group) !== 'reserved')
    cluster.world.violate('undo', `${spare.id} has not replaced ${lost.id} as a keeper`);
}

/** During a drop, the followers miss the notices of commits. Then the leader is lost. */
async function loseLeaderOfDrop(past: SolePast): Promise<void> {
  const machines = [past.first, await past.add(), await past.add()];
  await past.create(0);
  const leads = (machine: Machine): boolean =>
    past.partsOf(machine).node.host.groups.replica(past.group)?.isLeader === true;
  const leader = must(machines.find(leads), () => 'No leader');
  const deaf = intercept(NodeHost.prototype, 'onPacket', (onPacket) => {
    return function (this: NodeHost, from, packet): void {
      const message = packet.kind === 'raft' && packet.group === past.group ? packet.message : null;
      const isEmpty = message?.kind === 'append' && message.entries.length === 0;
      if (!isEmpty && message?.kind !== 'heartbeat') onPacket.call(this, from, packet);
    };
  });
  past.drops = (_, to) => to === leader.id;
  try {
    await past.demand(leader, 'drop', ({ db }) => db.databases.drop(SHOP));
    await past.pause(200);
  } finally {
    deaf[Symbol.dispose]();
  }
  leader.crash('kill');
  await remove(past.cluster, leader);
  await past.checkComesBack();
}

/** A node has missed commits and checkpoints, and cannot fetch them yet. */
async function askNodeWithGap(past: SolePast): Promise<void> {
  const present = [past.first, await past.add()];
  const absent = await past.add();
  await createAndWithhold(past);
  await absent.stop();
  for (let left = 3; left > 0; left--) {
    await past.write(past.first);
    await past.pause(500);
    await past.compact(present);
  }
  absent.start();
  await awaitMember(past.cluster, absent);
  await past.write(absent);
  await past.checkCommits(absent);
  await past.checkStates(absent);
}

async function losePowerAfterDrop(past: SolePast): Promise<void> {
  const { cluster, first } = past;
  await past.create(0);
  await past.demand(first, 'drop', ({ db }) => db.databases.drop(SHOP));
  first.crash('power');
  first.start();
  await awaitMember(cluster, first);
  await past.checkComesBack();
}

/** The loads together exceed the limit of the history. Each is smaller than the past of `SHOP`. */
async function loadAnotherOften(past: SolePast): Promise<void> {
  await past.create(0);
  await past.demand(past.first, 'grow', ({ db }) =>
    db.database(SHOP).execute('CREATE TABLE bulk AS SELECT randomblob(80000)'),
  );
  for (let left = 30; left > 0; left--) {
    await past.demand(past.first, 'load', ({ db }) =>
      db.databases.load('loaded', upload(fileWith(-1))),
    );
    await past.pause(500);
  }
  await past.checkStates();
}

/** The source is disconnected only while it is asked, and another node stays down. */
async function interruptSource(past: SolePast): Promise<void> {
  const { first } = past;
  await createAndWithhold(past);
  const down = await past.add();
  const { node, clock } = past.partsOf(await past.add());
  down.crash('kill');
  down.isLost = true;
  await past.pause(3000);
  past.drops = (_, to) => {
    if (to !== first.id) return false;
    node.isConnected = () => false;
    clock.after(5, () => Reflect.deleteProperty(node, 'isConnected'));
    return true;
  };
  await past.pause(10_000);
  await past.heal();
  await past.forget(first);
  await past.checkStates();
}

async function returnToFormerNodes(past: SolePast): Promise<void> {
  await afterMoveOfOldRelease(past, async (former, present) => {
    await past.write(past.first);
    await past.compact(present);
    await past.move(former);
  });
  await past.checkStates();
}

async function upgradeFormerNodes(past: SolePast): Promise<void> {
  await afterMoveOfOldRelease(past, () => past.write(past.first));
  for (const machine of past.cluster.machines.slice(0, 3)) await past.forget(machine);
  await past.checkStates();
}

/**
 * Moves a database to three other nodes as release 0.4 did: they fetch nothing, and the former ones
 * keep their files. Restarts all nodes with today's behavior after `more`.
 */
async function afterMoveOfOldRelease(
  past: SolePast,
  more: (former: readonly Machine[], present: readonly Machine[]) => Promise<void>,
): Promise<void> {
  const { cluster, first } = past;
  const noFetch = intercept(PastReceiver.prototype, 'fetch', () => {
    return () => Promise.resolve({ kind: 'complete' });
  });
  const noDiscard = intercept(DatabaseNode.prototype, 'discardPast', () => {
    return function (this: DatabaseNode, group): Task<void> {
      return this.history.retire(group, `${DATA}/databases/${group}`);
    };
  });
  try {
    const former = [first, await past.add(), await past.add()];
    await past.create(3);
    await past.move(former);
    const present = [await past.add(), await past.add(), await past.add()];
    await past.write(first);
    await past.compact(former);
    await past.move(present);
    await more(former, present);
    for (const machine of cluster.machines) machine.crash('kill');
  } finally {
    noFetch[Symbol.dispose]();
    noDiscard[Symbol.dispose]();
  }
  past.drops = (kind) => kind === 'read';
  for (const machine of cluster.machines) machine.start();
  await past.pause(4000);
  await past.heal();
}

/** Makes a past that later nodes cannot fetch yet. */
async function createAndWithhold(past: SolePast): Promise<void> {
  await past.create(0);
  await past.pause(500);
  await past.compact(past.cluster.machines);
  past.drops = (kind) => kind === 'read';
}

async function addTwoWithoutRoom(past: SolePast): Promise<void> {
  for (const machine of [await past.add(), await past.add()])
    await past.inside(machine, ({ history }) => Object.assign(history.options, { bytesMax: 0 }));
}
