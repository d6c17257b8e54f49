/** What a user sees of a node that stays behind for lack of room. */

import assert from 'node:assert/strict';

import type { BulkWriter } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { HOLDER, MIB, SMALL, type SmallSite } from './small-site.ts';

/** The kind of its problem. */
export const BEHIND = 'behind-for-room';

/** Free space above all marks but the first, in which no copy of a large commit fits. */
export const NO_COPY_BYTES: number = 70 * MIB;

/** The size of a commit that leaves the small node behind. */
export const COMMIT_MIB = 60;

/** The room for one copy of this does not hold its journal and its pages together. */
export const LARGE_MIB = 100;

/** The commit succeeds without the small node, which says so before and after a restart. */
export async function leaveBehind(site: SmallSite, writer: BulkWriter): Promise<void> {
  site.leaveFree(SMALL, NO_COPY_BYTES);
  assert.equal(await writer.commit(COMMIT_MIB), 'done');
  await awaitReports(site, writer);
  await site.restart(SMALL);
  await awaitReports(site, writer);
  const { stdout } = await runHere(['status', '--url', site.machines.url(HOLDER)]);
  assert.doesNotMatch(stdout, /survives the loss of any one node/);
}

/** The small node lacks the last commit, says so, and is not counted. */
export async function awaitReports(site: SmallSite, writer: BulkWriter): Promise<void> {
  await site.poll(BEHIND, {
    ask: () => site.problemsOf(SMALL),
    fits: (kinds) => kinds?.includes(BEHIND) === true,
  });
  await site.poll('a report without the node', {
    ask: () => writer.isCounted(SMALL),
    fits: (isCounted) => isCounted === false,
  });
  assert.equal(await writer.isOn(SMALL), false);
}

/** The small node has the commit and room for more, without any command. */
export async function awaitHealing(site: SmallSite, writer: BulkWriter): Promise<void> {
  await writer.awaitCopy(SMALL);
  await site.poll('the end of the problems', {
    ask: () => site.problemsOf(SMALL),
    fits: (kinds) => kinds?.every((kind) => kind !== BEHIND && kind !== 'disk-full') === true,
  });
  await site.awaitHealth();
}
