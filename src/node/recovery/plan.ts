/** Makes the plan of a recovery from a stopped node. It changes none of the node's files. */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { type BranchId, ROOT } from '../../cluster/archive/branches/records.ts';
import { lastWritten } from '../../cluster/archive/manifest.ts';
import { laterCatalogOf, newerInArchive } from '../../cluster/archive/newer.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { ArchiveUse, NewerInArchive, Survived } from '../../cluster/catalog/survived.ts';
import {
  type ArchiveChoice,
  type Comparison,
  NO_PREFERENCE,
  type OwnSubject,
  type Preference,
  type RecoveryPlan,
} from '../../cluster/databases/recovery-plan.ts';
import { keepPlannedCopies, saveRecovery } from '../../cluster/databases/recovery.ts';
import {
  openSurvivor,
  type RecoveryPorts,
  type Survivor,
} from '../../cluster/databases/survivor.ts';
import { compareWithArchive } from './compare.ts';
import { isOfBranch } from './compared-branch.ts';
import { KeptGroups } from './kept-groups.ts';
import { findOwnSubjects } from './own-subjects.ts';

/** What the operator has asked for. */
export interface PlanRequest {
  readonly preference: Preference;
  readonly acceptsLoss: boolean;
}

/** A plan, and what the archive is compared with until the new cluster has taken it over. */
export interface Planned {
  readonly plan: RecoveryPlan;
  readonly survived: Survived | null;
  /** What the archive has, and the node is not known to have. */
  readonly newer: readonly NewerInArchive[];
}

/** Plans with the node alone, or with an archive too. */
export interface Planner {
  readonly alone: Planned;
  /**
   * The writer of the branch must be the survivor's cluster, or have replaced that.
   *
   * @throws {QuorliteError} `disk`, `disk-full`
   */
  withArchive(reader: Reader, branch: BranchId): Promise<Planned>;
}

/** @throws {QuorliteError} `disk-full` if the earlier states do not fit; `disk`, `wrong-version` */
export async function plannerFor(survivor: Survivor, request: PlanRequest): Promise<Planner> {
  const { preference, acceptsLoss } = request;
  const { found, unfinished } = survivor;
  const kept = new KeptGroups(survivor);
  const { makePages, hasState } = kept;
  // An interrupted recovery may have replaced databases, but has kept copies of their states.
  const own = unfinished?.plan?.own ?? (await findOwnSubjects(kept).catch(explainRoom));
  const comparison = acceptsLoss ? executedComparison(survivor) : null;
  const plan = { own, comparison, preference, keepsUnproven: acceptsLoss };
  const survivedFor = (writer: string | null): Survived | null => {
    const survived = survivor.survivedFor(writer);
    return survived && withDigests(survived, kept);
  };
  const withArchive = async (reader: Reader, branch: BranchId): Promise<Planned> => {
    const { manifest } = reader;
    const cluster = must(manifest.cluster, () => 'The branch has no writer');
    const known = must(survivedFor(cluster), () => 'The writer of the archive is unknown');
    const isSame = known.cluster === cluster && (known.branch ?? ROOT) === branch;
    const takenThrough = isSame ? known.takenThrough : null;
    const survived = { ...known, cluster, branch, takenThrough, isPresumed: false };
    if (acceptsLoss || survived.archive === 'given up') {
      const laterCatalog = laterCatalogOf(reader.ownManifest, survived, found);
      return {
        plan,
        survived,
        newer: newerInArchive(manifest, { survived, hasState, laterCatalog }),
      };
    }
    const sides = {
      archive: { reader, makePages },
      survived,
      found,
      own,
      hasState,
      preference,
    };
    const compared =
      earlierComparison(survivor, reader, branch) ?? (await compareWithArchive(sides));
    return { plan: { ...plan, comparison: compared }, survived, newer: compared.newer };
  };
  const earlier = acceptsLoss ? comparison : (unfinished?.plan?.comparison ?? null);
  return {
    alone: { plan: { ...plan, comparison: earlier }, survived: survivedFor(null), newer: [] },
    withArchive,
  };
}

/** Tells a survivor what its first start does. Call it before `makeCluster`. */
export function usePlan(
  survivor: Survivor,
  { plan, survived }: Planned,
  archive: ArchiveUse,
): void {
  const givenUp = plan.keepsUnproven && { givenUpMs: survivor.ports.clock.calendar() };
  survivor.usePlan(plan, survived && { ...survived, archive, ...givenUp });
}

/** Adds a plan to a recovery whose command has made none. Call it before the node starts. */
export async function planAtStart(
  directory: string,
  logger: Logger,
  ports: Omit<RecoveryPorts, 'logger'> | undefined,
): Promise<void> {
  const survivor = await openSurvivor(directory, logger, ports);
  try {
    const { unfinished } = survivor;
    if (unfinished === null) return;
    const acceptsLoss = unfinished.survived?.archive === 'given up';
    const { plan } = (await plannerFor(survivor, { preference: NO_PREFERENCE, acceptsLoss })).alone;
    keepPlannedCopies(survivor.ports.disk, directory);
    saveRecovery(survivor.ports.disk, directory, { ...unfinished, plan });
  } finally {
    await survivor.close();
  }
}

/** A choice between two pasts can be changed until the first start has begun. */
function earlierComparison(
  { unfinished }: Survivor,
  { manifest }: Reader,
  branch: BranchId,
): Comparison | null {
  const comparison = unfinished?.plan?.comparison ?? null;
  if (unfinished === null || comparison === null) return null;
  if (!isOfBranch(comparison, branch, lastWritten(manifest))) return null;
  const hasChoice = comparison.choices.some(({ otherPast }) => otherPast !== null);
  return hasChoice && !unfinished.isNoted ? null : comparison;
}

/** Returns what an interrupted first start has taken from the archive already, or null. */
function executedComparison({ unfinished, found }: Survivor): Comparison | null {
  const comparison = unfinished?.plan?.comparison ?? null;
  if (unfinished === null || comparison === null) return null;
  const living = [...found.catalog.databases.values()].filter(({ name }) => name !== null);
  const madeAnew = new Set(
    living.flatMap(({ id, name }) => (id > unfinished.newestId ? name : [])),
  );
  const lineages = new Set(living.map(({ lineage }) => lineage));
  const isExecuted = ({ kind, name, lineage, change, source }: ArchiveChoice): boolean => {
    if (source !== 'archive') return false;
    if (change === 'drop') return !lineages.has(lineage);
    return madeAnew.has(kind === 'volume' ? metadataDatabaseOf(name) : name);
  };
  const choices = comparison.choices.filter(isExecuted);
  if (choices.length === 0) return null;
  return { ...comparison, newer: [], catalog: 'node', choices, losses: [] };
}

/** The record of an earlier recovery describes the logs before their jumps, and stays as it is. */
function withDigests(survived: Survived, kept: KeptGroups): Survived {
  const logs = Object.entries(survived.logs).map(([key, log]) => {
    const end = kept.ends.get(Number(key));
    const isOfLog = end !== undefined && end.index <= log.index;
    return [key, isOfLog ? { digest: end.digest, ...log } : log] as const;
  });
  return { ...survived, logs: Object.fromEntries(logs) };
}

function explainRoom(cause: unknown): Promise<OwnSubject[]> {
  if (!(cause instanceof QuorliteError) || cause.code !== 'disk-full') throw cause;
  const text = `Cannot recover this node: its last consistent state needs room: ${cause.message}`;
  const remedy =
    'Free some space, or move the data directory to a larger disk. Nothing has changed';
  throw new QuorliteError('disk-full', `${text}. ${remedy}`, { cause });
}
