/** Stories that hold one step of a sidecar back while the application changes its node. */

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';

import { drawQuiet } from '../cluster/draw-plan.ts';
import { type Story, variant } from '../cluster/story.ts';
import { temporaryDirectory } from '../common/temporary-directory.ts';
import { BACKLOG_STORY } from './backlog.ts';
import { Failover, type FailoverScene, type FailoverScript } from './failover.ts';
import { GENERATE } from './lines.ts';

/** The sidecars take all steps that are not held back within this time. */
const STEPS_MS = 3000;

/** A standby that may take over does so within this time. */
const TAKE_OVER_MS = 7000;

/** No trigger logs these rows, so the sidecar finds them by scans, and queues them apart. */
const MIGRATION = `CREATE TABLE x (id PRIMARY KEY); INSERT INTO x VALUES (1);
  CREATE TABLE y (id PRIMARY KEY); INSERT INTO y VALUES (2)`;

/** The seed varies the timing, and which node has the first file. */
export const SIDECAR_STORIES: readonly Story[] = [
  storyOf('sidecar/slow-sender', handOverUnsent),
  storyOf('sidecar/slow-standby', moveToLaggard),
  storyOf('sidecar/slow-scan', migrateUnscanned),
  storyOf('sidecar/half-sent', killWithinTransaction),
  storyOf('sidecar/deposed', sendAfterTakeover),
  storyOf('sidecar/deleted-key', deleteNewestKey),
  storyOf('sidecar/restored-file', restoreActiveFile),
  BACKLOG_STORY,
];

/** A handover waits for the last transaction. */
async function handOverUnsent({ failover, world, active, standby }: FailoverScene): Promise<void> {
  active.skips = (step) => step === 'send';
  failover.lines.write(active.site, `${GENERATE} 'v1')`);
  world.clock.after(TAKE_OVER_MS, () => (active.skips = null));
  await failover.moveTo(standby);
  assert.equal(await failover.countSaved(), 0, 'A handover has not kept a transaction');
}

/** A standby has not yet asked for the last transaction when it gets the term. */
async function moveToLaggard({ failover, world, active, standby }: FailoverScene): Promise<void> {
  standby.skips = (step) => step === 'receive';
  failover.lines.write(active.site, `${GENERATE} 'v1')`);
  await world.sleep(STEPS_MS);
  await failover.moveTo(standby);
  assert.equal(await failover.countSaved(), 0);
}

/** The scans of new tables stall once something is sent. No standby may be level with a part. */
async function migrateUnscanned({ failover, world, active }: FailoverScene): Promise<void> {
  const { counts } = active.site.sidecar;
  const { sent } = counts;
  active.skips = (step) => step === 'scan' && counts.sent > sent;
  failover.lines.write(active.site, MIGRATION);
  await world.sleep(STEPS_MS);
  assert.equal(await failover.countSaved(), 0);
}

/** The active node is away after it has sent the first part of a transaction. */
async function killWithinTransaction({ failover, world, active }: FailoverScene): Promise<void> {
  const { site, machine } = active;
  const rows = Array.from({ length: 20 }, (_, at) => `('v${at}')`);
  active.skips = (step) => step === 'send' && site.sidecar.succession.head?.isWhole === false;
  failover.lines.write(site, `INSERT INTO guest (v) VALUES ${rows.join()}; ${MIGRATION}`);
  await world.sleep(STEPS_MS);
  machine.crash('kill');
  await world.sleep(TAKE_OVER_MS);
  machine.start();
  assert.equal(await failover.countSaved(), 0);
}

/** A machine stalls with one transaction queued and one logged. Its first step then is to send. */
async function sendAfterTakeover({ failover, world, active }: FailoverScene): Promise<void> {
  active.skips = (step) => step === 'send';
  failover.lines.write(active.site, `${GENERATE} 'v1')`);
  await world.sleep(STEPS_MS);
  active.skips = () => true;
  await world.sleep(STEPS_MS);
  failover.lines.write(active.site, `${GENERATE} 'v2')`);
  active.machine.lifetime?.stall(world.now + 2 * TAKE_OVER_MS);
  await world.sleep(2 * TAKE_OVER_MS);
  active.skips = (step) => step !== 'send';
  await world.sleep(STEPS_MS);
  // The new process is a standby from its start, and finds the transactions in the log.
  active.machine.crash('kill');
  active.machine.start();
  assert.equal(await failover.countSaved(), 2, 'A deposed node has sent a transaction');
}

/** A new node never has the row with the newest key. That key must not be generated again. */
async function deleteNewestKey({ failover, world, active }: FailoverScene): Promise<void> {
  failover.lines.write(active.site, `${GENERATE} 'v1'); DELETE FROM auto`);
  await world.sleep(STEPS_MS);
  await failover.moveToNewNode();
  assert.equal(await failover.countSaved(), 0);
}

/** The active node gets a backup that lacks sent rows, and then runs the application again. */
async function restoreActiveFile({ failover, world, active }: FailoverScene): Promise<void> {
  failover.backUpOrRestore(active);
  failover.lines.write(active.site, `${GENERATE} 'v1')`);
  await world.sleep(STEPS_MS);
  for (const host of failover.hosts) host.skips = () => true;
  await world.sleep(STEPS_MS);
  while (active.isStepping) await world.sleep(1);
  failover.backUpOrRestore(active);
  active.skips = (step) => step === 'receive';
  await world.sleep(2 * TAKE_OVER_MS);
  assert.equal(await failover.countSaved(), 0);
}

function storyOf(name: string, aim: FailoverScript): Story {
  const script: Story['script'] = async (cluster) => {
    using folder = mkdtempDisposableSync(join(temporaryDirectory(), 'sites-'));
    const failover = new Failover(cluster, folder.path);
    try {
      await failover.run(aim);
    } finally {
      for (const { site } of failover.hosts) site.close();
    }
  };
  return variant({ plan: drawQuiet, script }, name, { isScripted: true });
}
