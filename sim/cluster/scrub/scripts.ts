/** The scripts that each aim at one promise of docs/reference/health.md. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { nullIf } from '../../../src/base/system/failures.ts';
import { SCRUB_LINES } from '../../../src/cluster/scrub/repair-queue.ts';
import type { ScrubReport } from '../../../src/cluster/scrub/report.ts';
import { PAGE_BYTES } from '../../../src/sqlite/pages/base-file.ts';
import { unlink, upload } from '../blobs/programs.ts';
import { FOLDER } from '../blobs/scene.ts';
import type { Cluster } from '../cluster.ts';
import { DATA, type Machine, type Running } from '../machine.ts';
import { remove } from '../renewal/story.ts';
import { idsIn } from '../rows.ts';
import { FILE_KINDS, type ScrubScene } from './scene.ts';

/** A node cannot start while one of these is damaged. */
const NEEDED_TO_START = new Set(['identity', 'meta', 'journal']);

/** Files of all kinds decay on one node. Nobody reads them, and then it is the only node left. */
export async function decay(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { draw } = blobs;
  await scene.fill();
  const victim = draw.pick(blobs.holders);
  for (const isInterrupted of [true, false]) {
    for (const kind of Object.keys(FILE_KINDS)) {
      if (isInterrupted && NEEDED_TO_START.has(kind)) continue;
      const files = scene.filesOf(victim, kind);
      const chosen = draw.pick(files);
      for (const path of files) if (path === chosen || draw.percent(25)) scene.harm(victim, path);
    }
    if (isInterrupted) {
      await blobs.world.sleep(draw.below(5000));
      const fault = draw.pick(['kill', 'power', 'isolate'] as const);
      await blobs.inject(fault, draw.pick(blobs.holders), 2000);
    }
    await scene.expectRepaired(victim);
    await scene.write();
    await blobs.pause(5000);
  }
  await blobs.recoverOn(victim);
  await scene.expectEverything(victim);
}

/** Each copy of each database has another bad page. All heal, and no database wakes. */
export async function decayEverywhere(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { world, holders } = blobs;
  await scene.fill();
  await world.sleep(65_000);
  for (const [at, machine] of holders.entries())
    for (const path of scene.filesOf(machine, 'pages')) machine.disk.flip(path, at * PAGE_BYTES);
  const awake = (): number => blobs.first.running?.node.database.status().databasesAwake ?? 0;
  const woken = world.eventually(10_000, () => (awake() > 1 ? null : 'none'));
  for (const machine of holders) await scene.expectRepaired(machine);
  if ((await woken) === null) world.violate('sleep', 'the check has woken a database');
  await scene.expectEverything(blobs.first);
}

/** The only node repairs its pages and blobs from the archive, and its journal from memory. */
export async function decayAlone(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { first } = blobs;
  await scene.fillArchive();
  const files = [...NEEDED_TO_START, 'pages', 'blobs'].flatMap((one) => scene.filesOf(first, one));
  // The archive does not have the pages of the catalog.
  for (const path of files) if (!path.includes('/databases/0/')) scene.harm(first, path);
  await scene.failArchive(first);
  await scene.expectRepaired(first);
  await first.stop();
  scene.harm(first, `${DATA}/databases/1/main.db`, 'cut');
  blobs.cluster.bucket.isDown = true;
  first.start();
  await blobs.world.sleep(5000);
  blobs.cluster.bucket.isDown = false;
  await scene.expectRepaired(first);
  first.isOffline = true;
  await blobs.inject('power', first, 500);
  await scene.expectEverything(first);
}

/** No pass has found the damage yet when the node with the only intact copies is removed. */
export async function removeIntact(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  await scene.fill();
  await blobs.world.sleep(65_000);
  const staying = await blobs.passive();
  for (const kind of ['blobs', 'pages', 'changes', 'history'])
    for (const path of scene.filesOf(staying, kind)) scene.harm(staying, path, 'flip');
  await remove(blobs.cluster, await blobs.active());
  await scene.expectEverything(staying);
}

/** The same, but that node is stopped first. Its removal must be refused until it has run again. */
export async function removeStopped(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { world, cluster } = blobs;
  await scene.fill();
  const staying = await blobs.active();
  const leaving = await blobs.passive();
  await world.sleep(65_000);
  leaving.crash('kill');
  for (const path of scene.filesOf(staying, 'blobs')) scene.harm(staying, path, 'flip');
  await world.sleep(5000);
  await blobs.insist(staying, 'remove', async ({ db }) => {
    const refusal = await db.cluster.remove(leaving.id).then(() => 'it is removed', messageOf);
    if (!refusal.includes('may have the only intact copy'))
      world.violate('scrub', `the stopped ${leaving.id} has the only intact files: ${refusal}`);
  });
  if (world.violations.length > 0) return;
  leaving.start();
  await blobs.insist(leaving, 'read', ({ db }) => idsIn(db));
  await remove(cluster, leaving);
  await scene.expectEverything(staying);
}

/** Passes outlast a request. Only the last but one copy waits for them, unless its node stops. */
export async function leaveDuringPass({ blobs }: ScrubScene): Promise<void> {
  const { cluster, world } = blobs;
  const [third, second, last] = cluster.machines as [Machine, Machine, Machine];
  const runningOn = ({ id, running }: Machine) => must(running, () => `${id} is down`);
  let suspected = 1;
  for (const machine of [second, last]) {
    const scrubber = must(runningOn(machine).node.databases.scrubber, () => 'No scrubber');
    scrubber.checkNow = () => new Promise(() => {});
    Object.defineProperty(scrubber.repairs, 'size', { get: () => suspected });
  }
  await blobs.insist(last, 'remove', async ({ db }) => {
    if ((await db.cluster.remove(third.id).catch(nullIf('timeout'))) !== null)
      world.violate('scrub', 'a removal has left only copies that are being repaired');
  });
  suspected = 0;
  await remove(cluster, third);
  await blobs.insist(last, 'remove', async ({ db }) => {
    if ((await db.cluster.remove(second.id).catch(nullIf('timeout'))) !== null)
      world.violate('scrub', 'a removal has left one copy, and that unchecked');
  });
  second.isDismissed = true;
  const leave = ({ node }: Running): Promise<void> => node.leaveCluster();
  await cluster.insist(second, { client: 'operator', what: 'leave', run: leave });
  second.retire();
  await blobs.insist(last, 'write', ({ db }) => db.databases.create('afterwards'));
}

/** A loss names its file, outlasts a restart, fails `verify`, and ends with the file. */
export async function loseForGood(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { world } = blobs;
  await blobs.run(upload('lost'));
  await blobs.pause(3000);
  const passive = await blobs.passive();
  for (const machine of blobs.cluster.members)
    for (const path of scene.filesOf(machine, 'blobs')) scene.harm(machine, path, 'cut');
  const namesIt = (report: ScrubReport | null): boolean =>
    report?.counts.lost === 1 && report.damage[0]?.files.join() === 'lost';
  await scene.expectReport(passive, namesIt);
  await blobs.pause(500);
  await blobs.inject('power', passive, 500);
  await scene.expectReport(passive, () => true);
  if (!namesIt(scene.reportOf(passive))) world.violate('scrub', 'a restart has hidden the loss');
  await expectVerify(scene, passive, false);
  await blobs.run(unlink('lost'));
  for (const machine of blobs.holders)
    await scene.expectReport(machine, ({ counts }) => counts.lost === 0 && counts.past === 1);
  await expectVerify(scene, passive, true);
  await blobs.setHistory(0);
  await scene.expectReport(passive, ({ damage }) => damage.length === 0);
  world.count('scrub: loss ended');
}

/** No crash, full disk or move looks like damage. */
export function expectNoAlarm({ world, machines }: Cluster): void {
  const alarms = Object.values(SCRUB_LINES);
  for (const { id, lines } of machines.filter(({ isCorrupt }) => !isCorrupt)) {
    const alarm = lines.find((line) => alarms.some((start) => line.startsWith(start)));
    if (alarm !== undefined) world.violate('scrub', `${id} has no damage, but says: ${alarm}`);
  }
}

/** The check runs during a story. It cannot be judged afterwards, because all nodes may be gone. */
export async function expectPass({ world, machines }: Cluster): Promise<void> {
  await world.sleep(world.plan.workMs);
  const complaint = await world.eventually(60_000, () => {
    const passes = machines.map(({ running }) => running?.node.databases.scrubber?.report.passes);
    return passes.some(Boolean) ? null : 'no node has ended a pass';
  });
  world.violate('scrub', complaint);
}

function expectVerify({ blobs }: ScrubScene, machine: Machine, isWell: boolean): Promise<void> {
  return blobs.insist(machine, 'verify', async ({ node }) => {
    const database = await node.databases.find(FOLDER);
    const { nodes } = await database.verify({ timeoutMs: 10_000, full: false });
    if (nodes.every(({ hash }) => hash !== null) !== isWell)
      blobs.world.violate('scrub', `verify says ${JSON.stringify(nodes)}`);
  });
}
