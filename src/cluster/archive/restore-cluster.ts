/**
 * Fills a new cluster from an archive. The leader of the catalog does it, and a later leader goes
 * on where an earlier one has stopped. The users come first, so no database is ever open to
 * everyone.
 */

import { isOutcomeUnknown, isWorthRetry } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { sleep } from '../../base/system/waiting.ts';
import { type Moment, momentText, timeText } from '../../database/history/moment.ts';
import { moved } from '../../database/state/moved.ts';
import { FIRST_GROUP } from '../../replication/host/node-ports.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Change } from '../catalog/ask.ts';
import type { ClusterParts } from '../catalog/cluster-parts.ts';
import { STEP_MS } from '../catalog/parts.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { makePages } from '../history/local-history.ts';
import { publish } from '../history/publish.ts';
import { USERS_TABLE } from '../users/catalog-users.ts';
import { clusterOf } from './manifest.ts';
import { ahead } from './objects.ts';
import { noted, readNotes } from './owner.ts';
import type { Reader } from './reader.ts';
import {
  checkEnd,
  type Choice,
  choose,
  explained,
  groupsIn,
  type Keyed,
  openArchive,
  periodsText,
  rebuildFrom,
} from './restore.ts';
import type { Access } from './sealed-store.ts';

const LOOK_MS = 50;

/** The databases that a cluster had at one moment, by name. */
export interface ClusterChoice {
  readonly databases: ReadonlyMap<string, Choice>;
  readonly warnings: readonly string[];
}

/**
 * Resolves when the cluster is restored, or was not new.
 *
 * @throws {QuorliteError} if it cannot be
 */
export async function restoreCluster(
  parts: ClusterParts,
  access: Access,
  moment: Moment,
): Promise<void> {
  const { agent, node, clock, table, catalog, logger } = parts;
  for (; !agent.isStopped; await sleep(clock, LOOK_MS)) {
    try {
      if (!agent.knowsUsers) continue;
      const isEmpty = isNew(parts);
      const { restore } = await readNotes(table);
      if (restore === 'done' || (restore === undefined && !isEmpty)) return;
      if (node.isLeader && node.isWitness) await catalog.transferLeadership(null, STEP_MS);
      else if (node.isLeader) await fill(parts, access, moment);
    } catch (error) {
      const isLate = error instanceof QuorliteError && error.code === 'timeout';
      if (!isLate && !isOutcomeUnknown(error) && !isWorthRetry(error, 'soon', 'elsewhere'))
        throw error;
      logger.info?.('The restore has to wait', { reason: messageOf(error) });
      await sleep(clock, 20 * LOOK_MS);
    }
  }
}

/** Finds the state of every database at a time, or the newest. @throws {QuorliteError} */
export function chooseAll({ manifest }: Pick<Reader, 'manifest'>, moment: Moment): ClusterChoice {
  const [groups, warnings] = [groupsIn(manifest), [] as string[]];
  const { clockMs } = moment;
  const chosen: { readonly names: readonly string[]; readonly choice: Choice }[] = [];
  for (const lineage of Map.groupBy(groups, (one) => one.lineage).values()) {
    const holder = lineage.find(({ endedMs }) => endedMs === null || clockMs < endedMs);
    const { key, sinceMs, spans, begins } = lineage[0] as Keyed;
    const { index = -1, clockMs: firstMs = Infinity } = spans[0]?.point ?? {};
    // At a takeover, the groups of one cluster end, and those of the next begin.
    const isInherited =
      sinceMs === manifest.takenMs ||
      groups.some((one) => one.endedMs === sinceMs && clusterOf(one.key) !== clusterOf(key));
    if (holder === undefined || (isInherited && clockMs < sinceMs)) continue;
    const names = [...holder.renames.filter(({ untilMs }) => clockMs < untilMs), holder].map(
      (one) => one.name,
    );
    const [name] = names;
    if (lineage.every((one) => one.spans.length === 0) && !isInherited) {
      warnings.push(`The database ${name} is left out: no copy of it has reached the archive`);
      continue;
    }
    if (clockMs < Math.min(sinceMs, firstMs)) {
      // Otherwise, the first state proves that the database is younger.
      if (index !== begins || begins > 1)
        warnings.push(`The database ${name} is left out: the archive has ${periodsText(lineage)}`);
      continue;
    }
    try {
      chosen.push({ names, choice: choose([lineage], moment) });
    } catch (cause) {
      const before = isInherited ? `. Its earlier cluster ended at ${timeText(sinceMs)}` : '';
      throw new QuorliteError('not-kept', `for ${name}, ${messageOf(cause)}${before}`, { cause });
    }
  }
  const databases = new Map<string, Choice>();
  // The archive learns of a rename late, so another database may seem to have the same name.
  for (const { names, choice } of chosen.sort((a, b) => a.names.length - b.names.length)) {
    const name = names.find((one) => !databases.has(one)) ?? `${names[0]}-${choice.archived.key}`;
    if (name !== names[0]) warnings.push(`A second database ${names[0]} is restored as ${name}`);
    if (choice.warning !== null) warnings.push(choice.warning);
    databases.set(name, choice);
  }
  if (databases.size > 0) return { databases, warnings };
  const firstMs = groups.find(({ spans }) => spans.length > 0)?.sinceMs;
  const begin = firstMs === undefined ? '' : `. It begins at ${timeText(firstMs)}`;
  throw new QuorliteError('not-kept', `the archive has no database at that time${begin}`);
}

/** Whether nobody has stored anything in the cluster, as far as this node knows. */
function isNew({ agent, node }: ClusterParts): boolean {
  const { databases, users, newestId } = agent.catalog;
  const isUpgrade = node.opened.storage.directory.createdBy.startsWith('0.1.');
  const hasData = (node.machines.get(FIRST_GROUP)?.bytes ?? 0) > 0;
  return (
    databases.size === 1 && newestId === FIRST_GROUP && users.size === 0 && !hasData && !isUpgrade
  );
}

async function fill(parts: ClusterParts, access: Access, moment: Moment): Promise<void> {
  const { agent, node, table, clock, logger } = parts;
  await agent.catchUp(STEP_MS);
  const { restore } = await readNotes(table);
  if (restore === undefined)
    await node.held.get(FIRST_GROUP)?.use((main) => main.caughtUp(STEP_MS));
  if (restore === 'done' || (restore === undefined && !isNew(parts))) return;
  const reader = await openArchive(access);
  const attempt = `Cannot restore the cluster from ${access.store.place}`;
  const { databases, warnings } = await explained(attempt, () => {
    checkEnd(reader, moment, clock.calendar());
    return chooseAll(reader, moment);
  });
  const { cluster, number, users } = reader.manifest;
  const added = users.map((user): Change => ['REPLACE INTO users VALUES (?, ?)', ...user]);
  const notes = noted({ restore: 'begun', cluster: cluster ?? '', number: String(number) });
  if (restore === undefined) await table.change([USERS_TABLE, ...added, ...notes], STEP_MS);
  const one = ([name, choice]: [string, Choice]): Promise<void> =>
    explained(`Cannot restore ${name} from ${access.store.place}`, () =>
      add(parts, reader, name, choice),
    );
  try {
    for await (const _ of ahead(databases, one));
  } catch (error) {
    logger.warn?.('The cluster lacks databases until a start with --restore-from has succeeded');
    throw error;
  }
  for (const warning of warnings) logger.warn?.(warning);
  if (moment.clockMs < Infinity)
    logger.warn?.('The data is of the given time, but the users and settings are the newest ones');
  await table.change(noted({ restore: 'done' }), STEP_MS);
  await agent.catchUp(STEP_MS);
}

async function add(
  parts: ClusterParts,
  reader: Reader,
  name: string,
  choice: Choice,
): Promise<void> {
  const { agent, operations, databases, logger } = parts;
  const { protocol, chain = {}, ...settings } = choice.archived.settings;
  const isOpen = (record?: DatabaseRecord | null): boolean =>
    (record?.id ?? FIRST_GROUP) === FIRST_GROUP;
  await operations.settle([name], STEP_MS);
  if (isOpen(agent.named.get(name)?.record)) {
    using pages = makePages(parts, 2 * choice.span.pageCount * PAGE_BYTES);
    const point = await rebuildFrom(reader, choice, pages);
    const check = (old: DatabaseRecord | null): void => {
      if (!isOpen(old)) throw moved();
    };
    await publish(parts, { name, pages, point, settings, check });
    logger.info?.('Restored a database', { database: name, state: momentText(point) });
  }
  if (protocol !== 'chain') return;
  // The new cluster may lack the nodes that the chain asks for.
  await databases.configure(name, { protocol, chain }, STEP_MS).catch((error: unknown) => {
    const fields = { database: name, reason: messageOf(error) };
    logger.warn?.('A restored database uses Raft instead of a chain', fields);
  });
}
