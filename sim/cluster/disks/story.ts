/**
 * The story of a sick disk, as docs/reference/health.md promises it. One disk hangs or crawls,
 * or all do, or a machine only stalls. Afterwards a node joins whose copies are held up.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { Lifetime } from '../../common/lifetime.ts';
import { Application } from '../application.ts';
import type { Cluster } from '../cluster.ts';
import { drawQuiet, voters } from '../draw-plan.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import type { Story } from '../story.ts';
import { DiskClients, isReady } from './clients.ts';
import { expectDetours, prepareDetours } from './detours.ts';
import { joinWithoutData } from './newcomer.ts';

/** For how long a node may run before it has handed over. The election timeout is one second. */
const HAND_OVER_MS = { hang: 5000, crawl: 15_000 } as const;

/** A trouble outlasts the hand-over by this much, which includes a round of balancing. */
const AFTERWARDS_MS = 25_000;
const CALM_TROUBLE_MS = 15_000;
const RETURN_MS = 15_000;

/** Only a sync on a crawling disk takes so long. */
const BLOCKED_MS_MAX = 150;

/** With this factor, the mean of a sync is 700 ms. */
export const CRAWL_FACTOR = 1400;

/** What happens to the disk of `main`'s leader or follower, of the active node, or to all. */
interface DiskTrouble {
  readonly kind: 'hang' | 'crawl' | 'stall';
  readonly of: 'leader' | 'follower' | 'application' | 'all';
}

const DISK_TROUBLES: readonly DiskTrouble[] = [
  ...(['leader', 'all', 'application', 'follower'] as const).flatMap((of): DiskTrouble[] => [
    { kind: 'hang', of },
    { kind: 'crawl', of },
  ]),
  { kind: 'stall', of: 'follower' },
];

/** One story for each trouble. An odd seed has three nodes and a chain, an even one has teams. */
export const DISK_STORIES: readonly Story[] = DISK_TROUBLES.map((trouble) => ({
  name: `disks/${trouble.kind}-${trouble.of}`,
  weight: 3,
  plan: (seed, draw) => ({
    ...drawQuiet(seed, draw),
    ...(seed % 2 === 0 ? { roles: voters(4) } : { hasChains: true }),
    // A sync on the main thread that hangs is the fault `pause`.
    sync: 'background',
    thinkMs: 4000,
    application: 'one',
  }),
  script: (cluster) => tell(cluster, trouble),
}));

async function tell(cluster: Cluster, trouble: DiskTrouble): Promise<void> {
  const { world } = cluster;
  const clients = new DiskClients(cluster);
  await clients.setUp();
  const application = new Application(cluster);
  const working = Promise.all([application.run(), clients.run()]);
  await world.sleep(5000 + world.drawFor('trouble').below(2000));
  world.note('fault', `${trouble.kind} of ${trouble.of}`);
  world.count(`${trouble.kind} of ${trouble.of}`);
  if (trouble.kind === 'stall' || trouble.of === 'all') await expectCalm(clients, trouble);
  else await expectHandOver(clients, await victimOf(cluster, trouble), trouble.kind);
  for (const { disk } of cluster.members) disk.condition.slowFactor = 1;
  world.violate('disks', await world.eventually(RETURN_MS, () => unready(cluster.members)));
  world.isWorking = false;
  await working;
  await clients.check();
  await application.check();
  await joinWithoutData(cluster);
}

async function victimOf({ world, members }: Cluster, { of }: DiskTrouble): Promise<Machine> {
  const fits = ({ running }: Machine): boolean =>
    of === 'application'
      ? running?.node.application.isActive === true
      : running?.node.database.status().role === of;
  await world.eventually(RETURN_MS, () => (members.some(fits) ? null : 'none'));
  return must(members.find(fits), () => `No node is the ${of}`);
}

async function expectHandOver(
  clients: DiskClients,
  sick: Machine,
  kind: keyof typeof HAND_OVER_MS,
): Promise<void> {
  const { world, members } = clients.cluster;
  const others = members.filter((one) => one !== sick);
  await prepareDetours(clients, sick);
  const endMs = world.now + HAND_OVER_MS[kind] + AFTERWARDS_MS;
  world.note('fault', `the disk of ${sick.id}`);
  if (kind === 'hang') sick.disk.condition.hangUntil = endMs;
  else sick.disk.condition.slowFactor = CRAWL_FACTOR;
  await world.sleep(HAND_OVER_MS[kind]);
  await clients.expectService(sick);
  await clients.expectWakes(sick);
  const noSuccessor = (): string | null =>
    others.some(isActive) && !isActive(sick) ? null : 'no other node has the application';
  world.violate('disks', await world.eventually(5000, noSuccessor));
  await expectDetours(clients, sick);
  for (; world.now < endMs - 2000; await world.sleep(2000)) {
    world.violate('disks', unready(others));
    if (isReady(sick)) world.violate('disks', `${sick.id} is ready`);
    if (isActive(sick)) world.violate('disks', `${sick.id} runs the application`);
    // A former head may not know that it is replaced. Quick writes to the chain show that it is.
    const led = sick.running?.node.databases
      .report()
      ?.awake.find(({ role, name }) => role === 'leader' && !name.startsWith('chain'));
    if (led !== undefined) world.violate('disks', `${sick.id} leads ${led.name}`);
    await clients.expectService(sick);
  }
  await world.sleep(Math.max(0, endMs - world.now));
}

/** No disk is worse than the others, so all nodes stay ready and `main` keeps its leader. */
async function expectCalm(clients: DiskClients, trouble: DiskTrouble): Promise<void> {
  const { cluster } = clients;
  const { world, members } = cluster;
  await clients.create('doomed', {});
  const terms = (): string => members.map((one) => one.running?.node.database.status().term).join();
  const before = terms();
  const endMs = world.now + CALM_TROUBLE_MS;
  for (const { disk } of members) {
    if (trouble.kind === 'hang') disk.condition.hangUntil = endMs;
    if (trouble.kind === 'crawl') disk.condition.slowFactor = CRAWL_FACTOR / 2;
  }
  if (trouble.kind === 'stall') stallInSyncs(await victimOf(cluster, trouble), endMs);
  const changing = trouble.kind === 'crawl' ? changeDatabases(cluster) : null;
  for (; world.now < endMs; await world.sleep(250)) world.violate('disks', unready(members));
  if (terms() !== before) world.violate('disks', `the terms went from ${before} to ${terms()}`);
  for (const { disk } of members) disk.condition.slowFactor = 1;
  await changing;
}

/**
 * Makes every node create, copy and delete files. On slow disks, these requests may time out, but
 * no node may wait for its disk on the main thread.
 */
async function changeDatabases(cluster: Cluster): Promise<void> {
  using _watch = intercept(Lifetime.prototype, 'block', (block) => {
    return function (this: Lifetime, forMs): void {
      if (forMs > BLOCKED_MS_MAX) cluster.world.violate('disks', `a node blocks for ${forMs} ms`);
      block.call(this, forMs);
    };
  });
  const draw = cluster.world.drawFor('operator');
  const ask = (what: string, run: (running: Running) => Promise<unknown>): Promise<unknown> =>
    cluster.ask(cluster.any(draw), { client: 'operator', what, run });
  await Promise.all([
    ask('create', ({ db }) => db.databases.create('created')),
    ask('fork', ({ db }) => db.databases.fork('busy', 'forked')),
    ask('drop', ({ db }) => db.databases.drop('doomed')),
  ]);
}

/** The process gets no CPU whenever it has begun a sync, so that each one seems to take long. */
function stallInSyncs({ disk, lifetime }: Machine, endMs: number): void {
  const { events } = disk;
  const stall = (): void => {
    if (events.now >= endMs) return;
    events.at(events.now, null, () => lifetime?.stall(events.now + 400));
    disk.onSync = stall;
  };
  disk.onSync = stall;
}

function unready(machines: readonly Machine[]): string | null {
  const machine = machines.find((one) => !isReady(one));
  return machine === undefined ? null : `${machine.id} is not ready`;
}

function isActive({ running }: Machine): boolean {
  return running?.node.application.isActive === true;
}
