/** What a user sees of a node that stays behind for lack of room. */

import assert from 'node:assert/strict';

import type { BulkWriter } from './bulk-writer.ts';
import { MIB, SMALL, type SmallSite } from './small-site.ts';

/** The kind of its problem. */
export const BEHIND = 'behind-for-room';

/** Free space above all marks but the first, in which no copy of a large commit fits. */
export const NO_COPY_BYTES: number = 70 * MIB;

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
