/**
 * A restore keeps the databases that have had no commit since its moment. The application runs
 * while the others are copied, so it is shut out before the last check: a seal on each metadata
 * database ends its tenure and holds the next one up, and the next tenure's headers refuse late
 * commits. An abort of the metadata databases' loads removes the seals.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { holdingOf } from '../../cluster/catalog/holdings.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import { type Catalog, isAligned } from '../../cluster/catalog/records.ts';
import { READ_NEWEST_TENURE, skipTenure } from '../../cluster/catalog/tenures.ts';
import { seal } from '../../cluster/catalog/transitions.ts';
import { volumeOf, volumeOfOperation } from '../../cluster/catalog/volume-rules.ts';
import { HEADER_MS, type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** A group that a restore does not replace, and a log index with its content. */
export type KeptDatabase = readonly [group: GroupId, index: Index];

/** The application has changed a database that the attempt was going to keep. */
export class KeptChanged extends Error {}

/** The active node has this long to begin the next tenure itself, and so to stay the active one. */
const RESTART_MS = 5000;

/** Returns the last entry of a database that has had no commit after the index, or else null. */
export async function keptIndexOf(
  { agent, node }: Parts,
  [id, index]: KeptDatabase,
): Promise<Index | null> {
  const record = agent.catalog.databases.get(id);
  // `main` leaves a volume by a change of its settings, which no seal holds up.
  if (record === undefined || record.name === MAIN) return null;
  const held = node.held.get(id);
  if (held === undefined) throw moved();
  return await held.use(async (database) => {
    await database.caughtUp(STEP_MS);
    const machine = node.machines.get(id);
    if (machine === undefined || machine.recorder === null) throw moved();
    // Every commit of a volume has an idempotency key, and so leaves a reply.
    return machine.replies.lastIndex <= index ? machine.recorder.last.index : null;
  });
}

/**
 * Resolves when the `kept` databases cannot change until the staged `metadataLoads` have ended.
 *
 * @throws {KeptChanged} if one of them has changed before
 */
export async function freeze(
  parts: Parts,
  kept: readonly KeptDatabase[],
  metadataLoads: readonly string[],
): Promise<void> {
  if (kept.length === 0) return;
  // The first check spares the application a needless restart.
  await checkKept(parts, kept);
  await shutOut(parts, metadataLoads);
  await checkKept(parts, kept);
}

async function checkKept(parts: Parts, kept: readonly KeptDatabase[]): Promise<void> {
  for (const one of kept) if ((await keptIndexOf(parts, one)) === null) throw new KeptChanged();
}

async function shutOut(parts: Parts, metadataLoads: readonly string[]): Promise<void> {
  const { agent, table } = parts;
  const { rows } = await table.change(
    [...metadataLoads.flatMap(seal), ...READ_NEWEST_TENURE],
    STEP_MS,
  );
  await agent.catchUp(STEP_MS);
  for (const token of metadataLoads) {
    const load = agent.catalog.operations.find((one) => one.token === token);
    const volume = load === undefined ? null : volumeOfOperation(agent.catalog, load);
    if (volume === null) throw moved();
    await refuseTenures(parts, volume, Number(rows[0]?.['term']));
  }
}

/** Resolves when the databases of a volume refuse all tenures up to `number`. */
async function refuseTenures(
  { agent, table }: Parts,
  volume: string,
  number: number,
): Promise<void> {
  const isLater = (catalog: Catalog): boolean => holdingOf(catalog, volume).term > number;
  await agent.until((now) => isLater(now) || holdingOf(now, volume).node === null, RESTART_MS);
  const { subject } = holdingOf(agent.catalog, volume);
  if (!isLater(agent.catalog)) await table.change(skipTenure({ subject, number }), STEP_MS);
  const isFenced = (catalog: Catalog): boolean =>
    isLater(catalog) &&
    catalog.unsettled
      .values()
      .every((one) => one.name === null || volumeOf(one) !== volume || isAligned(one));
  if (!(await agent.until(isFenced, HEADER_MS)))
    throw new QuorliteError('timeout', `a database of the volume ${volume} has no leader`);
}
