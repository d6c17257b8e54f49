/**
 * The promise: a cluster that can read its archive acknowledges no change after its disks were set
 * back under it, and no such cluster uploads anything. One that has taken changes meanwhile goes on
 * in a branch of its own, and reports the other. Any other cluster serves.
 */

import { assert, must } from '../../../src/base/pure/assert.ts';
import { CleanupStack } from '../../../src/base/pure/cleanup-stack.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { ROOT } from '../../../src/cluster/archive/branches/records.ts';
import { ClusterRestore } from '../../../src/cluster/archive/restore-cluster.ts';
import { Sources } from '../../../src/cluster/archive/sources.ts';
import { Machines } from '../../../src/replication/host/groups/machines.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import { writeImage } from '../../common/disk-image.ts';
import { restoreAll } from '../archived.ts';
import { imageOf } from '../clones/site.ts';
import type { Cluster } from '../cluster.ts';
import { drawQuiet, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import {
  dataOfBranch,
  expectBranchLoss,
  expectChoice,
  expectRowsInBranch,
} from '../other-branches.ts';
import type { Plan } from '../plan.ts';
import { recover } from '../recover.ts';
import { starve } from '../recovery/starve.ts';
import { append, idsIn } from '../rows.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import type { States } from '../states.ts';
import { type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';

type Script = (steps: ScriptSteps) => Promise<void>;

/** How long a slow step of a node's start takes. */
const SLOW_START_MS = 1500;

/** Longer than the first writes of a node wait for the comparison with the archive. */
const LATE_RESTORE_MS = 5000;

/** Each kind of change that an archive keeps. `id` is new each time. */
const CHANGES: Readonly<Record<string, (db: Quorlite, id: number) => Promise<unknown>>> = {
  row: (db, id) => append(db, id, false),
  'row of a sleeper': (db, id) => append(db.database('sleeper'), id, false),
  user: (db, id) => db.users.add(`user${id}`, { perms: ['query'] }),
  setting: (db, id) => db.databases.configure('sleeper', { historyMs: 3_600_000 + id }),
  database: (db, id) => db.databases.create(`new${id}`),
  fork: (db, id) => db.databases.fork('sleeper', `fork${id}`),
};

/** The stories in which all nodes start again, with earlier disks or with their own. */
export const SET_BACK_STORIES: readonly Story[] = [
  storyOf('refusal', voters(3), tellRefusal),
  storyOf('alone', voters(1), (steps) => tellRefusal(steps, { recovers: true })),
  storyOf('alone-row', voters(1), (steps) => tellRefusal(steps, { kind: 'row' })),
  storyOf('late-majority', voters(3), (steps) => tellLateMajority(steps, 0)),
  storyOf('late-catalog', voters(3), (steps) => tellLateMajority(steps, 4000)),
  storyOf('witness', [...voters(2), 'witness'], tellLeadingWitness),
  storyOf('unarchived-witness', [...voters(2), 'witness'], tellUnarchivedMember),
  storyOf('unarchived-replica', [...voters(3), 'replica'], tellUnarchivedMember),
  storyOf('starting-voter', [...voters(3), 'replica'], tellStartingVoter),
  storyOf('restore-option', voters(3), tellRestoreOption),
  storyOf('unreachable', voters(3), tellUnreachable),
  storyOf('header', voters(1), tellHeader),
  storyOf('older-holder', voters(1), tellOlderHolder),
  storyOf('diverged', voters(3), tellDiverged),
  storyOf('sound', voters(3), tellSound),
  storyOf('lost-mark', voters(3), tellLostMark),
  storyOf('early-reads', voters(1), tellEarlyReads),
  storyOf('version', voters(1), tellVersion),
];

function storyOf(name: string, roles: Plan['roles'], tell: Script): Story {
  const script = async (cluster: Cluster, states: States): Promise<void> => {
    cluster.world.isWorking = false;
    await setUp(cluster);
    const steps = new ScriptSteps(cluster, states, new Faults(cluster));
    await steps.insist(steps.first, 'create', ({ db }) => db.databases.create('sleeper'));
    await change(steps, 'row', 1);
    await change(steps, 'row of a sleeper', 2);
    await steps.pause(8000);
    await tell(steps);
  };
  const plan = { roles, clients: [], hasArchive: true, retentionMs: 3_600_000 };
  return variant({ plan: drawQuiet, script }, `set-back/${name}`, { ...plan, losses: 0 });
}

/** No node takes even a first change, until the operator has chosen a way on. */
async function tellRefusal(
  steps: ScriptSteps,
  fixed: { readonly kind?: string; readonly recovers?: true } = {},
): Promise<void> {
  const { cluster, world, draw, first } = steps;
  const kind = fixed.kind ?? draw.pick(Object.keys(CHANGES));
  const archived = await setBack(steps, kind);
  const starts = cluster.members.map((machine) => supervise(steps, machine, null));
  await expectRefusals(steps, 4000);
  if (starts.some((one) => one.length > 0)) world.violate('archive', 'an application has started');
  await expectProblem(steps, archived);
  await steps.insist(first, 'read', ({ db }) => idsIn(db));
  if (draw.percent(50)) {
    cluster.bucket.isDown = true;
    restartAll(steps);
    await expectRefusals(steps, 6000);
    cluster.bucket.isDown = false;
  }
  if (fixed.recovers !== true && draw.percent(30)) {
    for (const machine of cluster.members) machine.isOffline = true;
    restartAll(steps);
  } else {
    world.hasLostEntries = true;
    await recover(cluster, first);
    await steps.insist(first, 'read', async ({ db }) => {
      if (kind === 'row' && !(await idsIn(db)).includes(10)) world.violate('restored', 'no row');
    });
  }
  await change(steps, 'row', 30);
  world.count('set-backs ended');
}

/** One node gets requests for a long time, before the others start. The catalog may elect last. */
async function tellLateMajority(steps: ScriptSteps, catalogLagMs: number): Promise<void> {
  const { cluster, world, draw, first } = steps;
  const archived = await setBack(steps, draw.pick(Object.keys(CHANGES)));
  const late = cluster.members.filter((machine) => machine !== first);
  for (const machine of late) machine.crash('kill');
  const refusals = expectRefusals(steps, 15_000);
  await world.sleep(draw.between(4000, 7000));
  {
    using lag = new CleanupStack();
    for (const machine of cluster.members)
      lag.use(starve(machine, (group) => group === CLUSTER_GROUP));
    for (const machine of late) machine.start();
    await world.sleep(catalogLagMs);
  }
  await refusals;
  await expectProblem(steps, archived);
}

/** The witness, which may have no archive, wins the first election. It cannot write or compare. */
async function tellLeadingWitness(steps: ScriptSteps): Promise<void> {
  const { cluster, world, draw } = steps;
  const witness = must(cluster.members.at(-1), () => 'No witness');
  const archived = await setBack(steps, draw.pick(Object.keys(CHANGES)));
  witness.isOffline = draw.percent(80);
  restartAll(steps);
  using _votes = intercept(NodeHost.prototype, 'onPacket', (onPacket) => {
    let hasLed = false;
    return function (this: NodeHost, from, packet): void {
      const isOfCatalog = packet.kind === 'raft' && packet.group === CLUSTER_GROUP;
      const kind = isOfCatalog ? packet.message.kind : '';
      hasLed ||= kind === 'append' && from === witness.id;
      const isBarred = /^(pre-?)?vote$/.test(kind) && from !== witness.id && !hasLed;
      const deliver = (): void => onPacket.call(this, from, packet);
      // The others ask the witness before it has handed over.
      if (kind === 'timeout-now') world.clock.after(300, deliver);
      else if (!isBarred) deliver();
    };
  });
  await expectRefusals(steps, 10_000);
  giveArchive(witness);
  await expectProblem(steps, archived);
}

/** The last member has no archive. It takes commands exactly when the voters do. */
async function tellUnarchivedMember(steps: ScriptSteps): Promise<void> {
  const { cluster, draw } = steps;
  const member = must(cluster.members.at(-1), () => 'No member');
  member.isOffline = true;
  const archived = await setBack(steps, draw.pick(Object.keys(CHANGES)));
  await expectRefusals(steps, 10_000, [member]);
  giveArchive(member);
  await expectProblem(steps, archived);
  // The catalog keeps its note of the set-back if the cluster gives up its archive.
  for (const machine of cluster.members) machine.isOffline = true;
  restartAll(steps);
  await steps.insist(member, 'add a user', ({ db }) => db.users.add('late', { perms: ['query'] }));
}

/** A voter that is connected, but has not ended its start, lets no command of a replica pass. */
async function tellStartingVoter(steps: ScriptSteps): Promise<void> {
  const { cluster, world, draw } = steps;
  const member = must(cluster.members.at(-1), () => 'No member');
  member.isOffline = true;
  const archived = await setBack(steps, draw.pick(Object.keys(CHANGES)));
  await steps.pause(8000);
  const leader = steps.catalogLeader;
  const voter = draw.pick(cluster.members.filter((one) => one !== member && one !== leader));
  using _slow = intercept(Machines.prototype, 'open', (open) => {
    return function (this: Machines, group, done): void {
      const delayMs = group === CLUSTER_GROUP ? SLOW_START_MS : 0;
      world.clock.after(delayMs, () => open.call(this, group, done));
    };
  });
  voter.crash('kill');
  voter.start();
  await expectRefusals(steps, 6000, [member]);
  giveArchive(member);
  await expectProblem(steps, archived);
}

/** Some nodes still have `--restore-from`, and are slow to see that the cluster has data. */
async function tellRestoreOption(steps: ScriptSteps): Promise<void> {
  const { cluster, world, draw } = steps;
  for (const machine of cluster.members.slice(1)) machine.restores = { at: null };
  using _slow = intercept(ClusterRestore.prototype, 'run', (run) => {
    return async function (this: ClusterRestore): Promise<void> {
      await run.call(this);
      await world.sleep(SLOW_START_MS);
    };
  });
  const archived = await setBack(steps, draw.pick(Object.keys(CHANGES)));
  await expectRefusals(steps, 6000);
  await expectProblem(steps, archived);
}

function giveArchive(machine: Machine): void {
  machine.isOffline = false;
  machine.crash('kill');
  machine.start();
}

/** The cluster serves while it cannot know. It stops, with its application, once it does. */
async function tellUnreachable(steps: ScriptSteps): Promise<void> {
  const { cluster, world, draw } = steps;
  const archived = await setBack(steps, draw.pick(Object.keys(CHANGES)));
  cluster.bucket.isDown = true;
  const idleness = superviseAll(steps);
  world.violate('archive', await world.eventually(20_000, idleness));
  cluster.bucket.isDown = false;
  await expectProblem(steps, archived);
  await expectRefusals(steps, 1000);
  if (idleness() === null) world.violate('archive', 'the application still runs');
}

/** A header is no write, although the checkpoint of a sleep or a stop no longer shows that. */
async function tellHeader(steps: ScriptSteps): Promise<void> {
  const { cluster, first } = steps;
  const archived = await setBack(steps, 'row of a sleeper');
  cluster.bucket.isDown = true;
  await orderHeaders(steps);
  await steps.pause(8000);
  first.crash('kill');
  first.start();
  cluster.bucket.isDown = false;
  await expectRefusals(steps, 4000);
  await expectProblem(steps, archived);
}

/** A node of release 0.8 fails if it is asked for a position. Its digests show the set-back. */
async function tellOlderHolder(steps: ScriptSteps): Promise<void> {
  using _older = intercept(Sources.prototype, 'position', () => {
    return () => Promise.reject(QuorliteError.from(new TypeError('no such question'), 'disk'));
  });
  const archived = await setBack(steps, 'row of a sleeper');
  await expectRefusals(steps, 4000);
  await expectProblem(steps, archived);
}

/** The cluster takes changes while it cannot know. Both pasts must stay, and it must go on. */
async function tellDiverged(steps: ScriptSteps): Promise<void> {
  const { cluster, world, draw, first } = steps;
  const { bucket } = cluster;
  const kind = draw.pick(Object.keys(CHANGES));
  await setBack(steps, kind);
  bucket.isDown = true;
  const archived = await dataOfBranch(bucket, ROOT);
  const idleness = superviseAll(steps);
  for (const [at, own] of draw.shuffle(Object.keys(CHANGES)).slice(0, 3).entries())
    await change(steps, own, 20 + at);
  world.violate('archive', await world.eventually(20_000, idleness));
  bucket.isDown = false;
  for (const machine of cluster.members)
    await expectBranchLoss(cluster, machine, { branch: ROOT, text: /this cluster lacks/ });
  await change(steps, 'row', 30);
  world.violate('archive', await world.eventually(20_000, idleness));
  let rows = '';
  await steps.insist(first, 'read', async ({ db }) => (rows = (await idsIn(db)).join()));
  await expectRowsInBranch(cluster, bucket.branch, { name: 'main', rows });
  await expectRowsInBranch(cluster, ROOT, { name: 'main', rows: kind === 'row' ? '1,10' : '1' });
  await expectChoice(cluster, [ROOT, bucket.branch]);
  if ((await dataOfBranch(bucket, ROOT)) !== archived)
    world.violate('archive', 'a diverged cluster has changed the other branch');
}

/** Runs an application. Returns a function that complains while no instance of it runs. */
function superviseAll(steps: ScriptSteps): () => string | null {
  const starts = steps.cluster.members.map((machine) => supervise(steps, machine, null));
  return () => (starts.flat().some(({ isRunning }) => isRunning) ? null : 'no application runs');
}

/** Power fails around uploads, and the newest objects are lost. No write may be refused. */
async function tellSound(steps: ScriptSteps): Promise<void> {
  const { cluster, world, draw } = steps;
  for (let id = 10; id < 20; id += 2) {
    await change(steps, draw.pick(Object.keys(CHANGES)), id);
    await world.sleep(draw.below(2500));
    const newest = cluster.bucket.names.filter((name) => name.startsWith('log/')).sort();
    if (draw.percent(40)) cluster.bucket.lose(must(newest.at(-1), () => 'No log object'));
    restartAll(steps);
    await change(steps, draw.pick(Object.keys(CHANGES)), id + 1);
  }
  await steps.pause(5000);
  await change(steps, 'row', 30);
}

/** The archive loses its record of the newest change of the catalog. That is no set-back. */
async function tellLostMark(steps: ScriptSteps): Promise<void> {
  const { bucket } = steps.cluster;
  const earlier = new Set(bucket.names);
  await change(steps, 'user', 10);
  await steps.pause(3000);
  const lost = bucket.names.filter((name) => name.startsWith('log/') && !earlier.has(name));
  assert(lost.length > 0, () => 'The change has not reached the archive');
  for (const name of lost) bucket.lose(name);
  restartAll(steps);
  await change(steps, 'row', 11);
  await steps.pause(5000);
  await change(steps, 'row', 30);
}

/** A restore begins later than writes wait for the archive. No client may see the empty cluster. */
async function tellEarlyReads({ cluster, world }: ScriptSteps): Promise<void> {
  using _slow = intercept(ClusterRestore.prototype, 'run', (run) => {
    return async function (this: ClusterRestore): Promise<void> {
      await world.sleep(LATE_RESTORE_MS);
      await run.call(this);
    };
  });
  let isRestored = false;
  const keepReading = async (machine: Machine): Promise<void> => {
    const read = { client: 'script', what: 'read', run: ({ db }: Running) => idsIn(db) };
    while (!isRestored) {
      const answer = await cluster.ask(machine, read);
      if (answer.kind === 'done' && !answer.value.includes(1))
        world.violate('restored', 'a client has read the new cluster before its restore');
      await world.sleep(50);
    }
  };
  await restoreAll(cluster, 9, (machine) => Promise.resolve(void keepReading(machine)));
  isRestored = true;
}

/** An older version of the application does not start in a restored cluster. */
async function tellVersion(steps: ScriptSteps): Promise<void> {
  const { cluster, world, first } = steps;
  const earlier = supervise(steps, first, '2.0.0');
  await steps.pause(8000);
  const machine = await restoreAll(cluster);
  const older = supervise(steps, machine, '1.0.0');
  await steps.pause(5000);
  machine.crash('kill');
  machine.start();
  const same = supervise(steps, machine, '2.0.0');
  await steps.pause(8000);
  const counts = [earlier, older, same].map(({ length }) => length).join();
  if (counts !== '1,0,1') world.violate('restored', `versions 2, 1 and 2 start ${counts} times`);
}

/** Archives one more change, and starts all nodes with their disks from before. */
async function setBack(steps: ScriptSteps, kind: string): Promise<string> {
  const { cluster, world } = steps;
  const images = cluster.members.map((machine) => [machine, imageOf(machine)] as const);
  await change(steps, kind, 10);
  await steps.pause(8000);
  for (const [machine, image] of images) {
    machine.crash('kill');
    writeImage(machine.disk, image);
    world.wentBack.add(machine.id);
  }
  const archived = await contentOf(cluster);
  for (const machine of cluster.members) machine.start();
  world.count(`set back before a ${kind}`);
  return archived;
}

/** Orders a new header for each database, as a new tenure does. */
async function orderHeaders(steps: ScriptSteps): Promise<void> {
  await steps.insist(steps.first, 'order headers', (running) =>
    steps.states
      .partsOf(running)
      .table.change([['UPDATE databases SET revision = revision + 1']], 5000),
  );
}

function restartAll({ cluster }: ScriptSteps): void {
  for (const machine of cluster.members) machine.crash('power');
  for (const machine of cluster.members) machine.start();
}

async function change(steps: ScriptSteps, kind: string, id: number): Promise<void> {
  const run = must(CHANGES[kind], () => `No change ${kind}`);
  let attempts = 0;
  await steps.insist(steps.cluster.any(steps.draw), kind, ({ db }) =>
    run(db, id + 100 * attempts++),
  );
}

/** Sends changes of all kinds to all nodes for a while. None may succeed. */
async function expectRefusals(
  { cluster, world, draw }: ScriptSteps,
  forMs: number,
  machines: readonly Machine[] = cluster.members,
): Promise<void> {
  const end = world.now + forMs;
  const send = async ([what, run]: [string, (typeof CHANGES)[string]]): Promise<void> => {
    for (; world.now < end; await world.sleep(draw.below(200))) {
      const { kind } = await cluster.ask(draw.pick(machines), {
        client: 'script',
        what,
        run: ({ db }) => run(db, 1000 + draw.below(1_000_000)),
      });
      if (kind === 'done') world.violate('archive', `a set-back cluster has taken a ${what}`);
    }
  };
  await Promise.all(Object.entries(CHANGES).map(send));
}

/** Waits until all nodes report the set-back. The archive must stay as it was. */
async function expectProblem({ cluster, world }: ScriptSteps, archived: string): Promise<void> {
  const isTold = ({ lines }: Machine): boolean => lines.some((one) => /refuses writes/.test(one));
  const silence = (): string | null => (cluster.members.every(isTold) ? null : 'it is not told');
  world.violate('archive', await world.eventually(90_000, silence));
  if ((await contentOf(cluster)) !== archived)
    world.violate('archive', 'a set-back cluster has changed the archive');
}

async function contentOf({ bucket }: Cluster): Promise<string> {
  return `${bucket.branch} ${JSON.stringify((await bucket.read()).manifest)}`;
}

/** Runs an application with the machine's next or present process. Returns its instances so far. */
function supervise(
  { world }: ScriptSteps,
  machine: Machine,
  version: string | null,
): readonly { readonly isRunning: boolean }[] {
  const instances: { isRunning: boolean }[] = [];
  const start = () => {
    const instance = { isRunning: true };
    const { promise: exited, resolve } = Promise.withResolvers<null>();
    const stop = (): void => {
      instance.isRunning = false;
      resolve(null);
    };
    instances.push(instance);
    return Promise.resolve({ exited, stop });
  };
  const limits = { runsEverywhere: false, cutOffMs: 10_000, stopMs: 500, restarts: Infinity };
  const supervision = { ...limits, start, inspect: () => Promise.resolve(version) };
  const run = async (): Promise<void> => {
    while (machine.running === null) await world.sleep(1);
    const { signal } = new AbortController();
    await machine.ask(({ node }) => node.application.supervise(supervision, signal));
  };
  void run();
  return instances;
}
