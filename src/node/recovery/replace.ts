/** Changes the databases of a recovered node. What they had before stays in their history. */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { settingsForNodes } from '../../cluster/archive/restore-cluster.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import type {
  ArchiveChoice,
  Comparison,
  OwnSubject,
  RecoveryPlan,
} from '../../cluster/databases/recovery-plan.ts';
import type { Recovery } from '../../cluster/databases/recovery.ts';
import { publish } from '../../cluster/history/publish.ts';
import { warningsOf } from '../../cluster/history/undos.ts';
import { farAbove } from '../../cluster/local/log-indexes.ts';
import { moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';

/** The parts of a node that ends its recovery. */
export interface RecoveryParts extends ClusterParts {
  readonly recovery: Recovery;
  readonly plan: RecoveryPlan;
  /** The plan's own subjects, by their lineages. */
  readonly own: ReadonlyMap<GroupId, OwnSubject>;
}

/** The archive of a recovered node. */
export interface ComparedArchive extends ArchiveSource {
  readonly survived: Survived;
  readonly comparison: Comparison;
}

/** New content for a name. `settings` are used if it gets a new database. */
interface Replacement extends RebuiltPages {
  readonly name: string;
  readonly settings: Partial<DatabaseSettings>;
  /** A result of `beginningOf`, if the pages must know where their log begins. */
  readonly begins?: Index | undefined;
}

/** Whether this recovery has made the group. */
export function isMadeAnew({ recovery }: RecoveryParts, record?: DatabaseRecord): boolean {
  return record !== undefined && record.id > recovery.newestId;
}

/** Returns what a choice is rebuilt from. The node's own states can fill no gap of another past. */
export function sourceFor(archive: ComparedArchive, { otherPast }: ArchiveChoice): ArchiveSource {
  const { reader, makePages, comparison } = archive;
  return otherPast === null && comparison.strangers.length === 0 ? archive : { reader, makePages };
}

/** Logs a loss, and stores it for `status`. Call it before the step that makes the loss final. */
export async function reportLoss({ logger, losses }: RecoveryParts, loss: string): Promise<void> {
  problemsOf(logger).raise({ kind: 'recovery-loss', subject: loss, message: loss });
  await losses.send(STEP_MS);
}

/** Tells the operator where the past is that was not chosen. */
export function reportOtherPast(parts: RecoveryParts, choice: ArchiveChoice): Promise<void> {
  const { kind, name, source, otherPast } = choice;
  const text = `The ${kind} ${name} may have diverged, and has the data of the ${source}`;
  return reportLoss(parts, `${text}. The other data is in the ${kind} ${otherPast}`);
}

/** Loads or creates a database. Returns its new group, and the index at which that begins. */
export async function replace(
  parts: RecoveryParts,
  { name, pages, point, settings, begins }: Replacement,
): Promise<{ made: DatabaseRecord; index: Index }> {
  const { agent } = parts;
  const old = agent.named.get(name)?.record;
  if (old !== undefined) await (isUsable(parts, old) ? keepAside(parts, old) : drop(parts, old));
  const { made, index } = await publish(parts, {
    name,
    pages,
    point,
    settings: agent.named.has(name) ? {} : settingsForNodes(parts, name, settings),
    check: () => {},
    lastIndex: lastIndexOf(point, old),
    begins,
    operation: { endsLeftOut: true },
  });
  return { made: must(made, () => `No database was made for ${name}`), index };
}

/** Chooses an index at which the log of a replacement can begin. */
export function beginningOf({ agent, random }: RecoveryParts, { name, point }: Replacement): Index {
  return farAbove(lastIndexOf(point, agent.named.get(name)?.record), random);
}

/** Drops a database, unless it is `main`. */
export async function drop(parts: RecoveryParts, record: DatabaseRecord): Promise<void> {
  if (record.name === MAIN) return;
  if (isUsable(parts, record)) await keepAside(parts, record);
  await move(parts, record, null);
}

/** Gives a name to `record`, or to no database. Its holder gets another, until its own turn. */
export async function giveName(
  parts: RecoveryParts,
  name: string,
  record: DatabaseRecord | undefined,
): Promise<void> {
  const holder = parts.agent.named.get(name)?.record;
  if (holder?.id === record?.id) return;
  if (holder !== undefined) await move(parts, holder, `quorlite-recovered-${holder.id}`);
  if (record !== undefined) await move(parts, record, name);
}

function lastIndexOf({ index }: RebuiltPages['point'], old: DatabaseRecord | undefined): Index {
  return Math.max(index, old?.jumps.at(-1)?.[1] ?? old?.begins ?? 0);
}

function isUsable(parts: RecoveryParts, record: DatabaseRecord): boolean {
  return record.id in parts.recovery.jumps || isMadeAnew(parts, record);
}

async function keepAside({ undos, logger }: RecoveryParts, record: DatabaseRecord): Promise<void> {
  for (const warning of warningsOf(String(record.name), await undos.reserve(record, 'undo')))
    logger.warn?.(warning);
}

async function move(
  parts: RecoveryParts,
  record: DatabaseRecord,
  name: string | null,
): Promise<void> {
  const { agent, operations } = parts;
  const isForced = !isUsable(parts, record);
  const kind = name === null ? 'drop' : 'rename';
  await operations.run([String(record.name)], isForced, () => {
    const old = agent.catalog.databases.get(record.id);
    if (old === undefined) throw moved();
    return { kind, old, name, isForced, copy: null };
  });
}
