/**
 * After `quorlite recover`, clients may hold log indexes and ids that the survivor never got. They
 * must not get a second meaning, so each log continues far above its end. `recover` leaves a file
 * with these jumps, and the node moves it into the catalog before it serves any request.
 * The file stays until `recovery/finish.ts` has done its part.
 *
 * The survivor may also know of a decided operation whose copy it never got. The file lists these
 * copies, and the node takes their operations back before the reconciler can end them. It also
 * gives up each undecided restore of a volume, which the lost nodes may have ended long ago.
 */

import { removeFlatFolder } from '../../base/disk/copy-file.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { replaceFile } from '../../base/disk/replace-file.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Random } from '../../base/pure/prng.ts';
import { isOperational } from '../../base/system/failures.ts';
import { scratchPathIn } from '../../replication/host/survivor.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { notedStart } from '../catalog/archive-notes.ts';
import type { Change } from '../catalog/ask.ts';
import { separatedFrom } from '../catalog/origin.ts';
import { placeRecovered } from '../catalog/placement/transitions.ts';
import type { Catalog, Jump } from '../catalog/records.ts';
import { notedSurvived, type Survived } from '../catalog/survived.ts';
import { skipLostTenures } from '../catalog/tenures.ts';
import { abandon, failRestore } from '../catalog/transitions.ts';
import { volumeOfOperation } from '../catalog/volume-rules.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Reconciler } from '../control/reconciler.ts';
import { farAbove } from '../local/log-indexes.ts';
import type { RecoveryPlan } from './recovery-plan.ts';

/** The lost nodes may have made this many databases that the survivor's catalog lacks. */
const LOST_GROUPS_MAX = 100_000;

const AGAIN_MS = 200;

/** A group keeps its jumps when it is dropped or replaced, because its history stays. */
const COLUMNS: readonly Change[] = [
  ["ALTER TABLE databases ADD COLUMN jumps TEXT NOT NULL DEFAULT '[]'"],
  ["ALTER TABLE retired ADD COLUMN jumps TEXT NOT NULL DEFAULT '[]'"],
  [
    `CREATE TRIGGER keep_jumps AFTER INSERT ON retired BEGIN
       UPDATE retired SET jumps = d.jumps FROM databases AS d
       WHERE d.id = new.id AND retired.id = new.id;
     END`,
  ],
];

/** A recovery that the node has yet to end. */
export interface Recovery {
  readonly jumps: Readonly<Record<GroupId, Jump>>;
  /** The groups that were about to get a name, and whose data only the lost nodes had. */
  readonly lostCopies: readonly GroupId[];
  /** The clusters that go on running, and whose archive, backups and sinks are not this one's. */
  readonly origins: readonly ClusterId[];
  /** What the archive must be compared with, if the cluster has one. */
  readonly survived: Survived | null;
  /** Null if the command has made none, as in release 0.7. */
  readonly plan: RecoveryPlan | null;
  /** The newest group from before the recovery. */
  readonly newestId: GroupId;
  /** When its first attempt began. Release 0.8 has not written this. */
  readonly beganMs?: number;
  /** Whether the catalog has the jumps. */
  readonly isNoted: boolean;
}

/** The log of a group on the survivor. */
export interface SurvivingLog {
  readonly group: GroupId;
  readonly end: Index;
  /** The index of the group's first state. It is above `end` if the survivor lacks that state. */
  readonly begins: Index;
}

/**
 * Chooses a jump for each log, and saves them and `lostCopies` in a data directory. A repeated call
 * returns the same time.
 */
export function planRecovery(
  { disk, clock, random }: { readonly disk: Disk; readonly clock: Clock; readonly random: Random },
  directory: string,
  {
    logs,
    lostCopies,
    survived,
    plan,
    origins: given,
    newestId,
  }: { readonly logs: readonly SurvivingLog[] } & Omit<Recovery, 'jumps' | 'beganMs' | 'isNoted'>,
): { jumps: ReadonlyMap<GroupId, Jump>; beganMs: number } {
  const unfinished = loadRecovery(disk, directory);
  const earlier = unfinished?.jumps ?? {};
  const origins = [...new Set([...(unfinished?.origins ?? []), ...given])];
  const jumps = new Map<GroupId, Jump>();
  for (const { group, end, begins } of logs) {
    const used = Math.max(end, begins);
    // An interrupted recovery may have made its jump, or a part of it.
    const [from, to] = earlier[group] ?? [end, -1];
    jumps.set(group, [from, to >= used ? to : farAbove(used, random)]);
  }
  const all = { ...earlier, ...Object.fromEntries(jumps) };
  const beganMs = unfinished?.beganMs ?? Math.floor(clock.calendar());
  keepPlannedCopies(disk, directory);
  saveRecovery(disk, directory, {
    jumps: all,
    lostCopies,
    origins,
    survived,
    plan,
    newestId: unfinished?.newestId ?? newestId,
    beganMs,
    isNoted: false,
  });
  return { jumps, beganMs };
}

/** Returns null if there is no file. @throws {QuorliteError} `corrupt` */
export function loadRecovery(disk: Disk, directory: string): Recovery | null {
  const path = recoveryPathIn(directory);
  if (!disk.exists(path)) return null;
  const text = decodeText(disk.readAll(path));
  try {
    return {
      lostCopies: [],
      origins: [],
      survived: null,
      plan: null,
      newestId: 0,
      isNoted: false,
      ...(JSON.parse(text) as Pick<Recovery, 'jumps'>),
    };
  } catch (cause) {
    throw new QuorliteError('corrupt', `Cannot read ${path}: it is not JSON`, { cause });
  }
}

/** Moves a recovery into the catalog. Resolves when that is done, or the node has stopped. */
export async function noteRecovery(
  parts: Parts & { readonly reconciler: Reconciler },
  recovery: Recovery,
): Promise<void> {
  const { agent, clock, node, table, logger, reconciler, scope } = parts;
  const { disk, storage } = node.opened;
  if (recovery.isNoted) return;
  const resume = reconciler.pause();
  for (; !agent.isStopped; await scope.sleep(AGAIN_MS)) {
    try {
      await agent.catchUp(STEP_MS);
      const columns = await table.readPairs(
        "SELECT name, type FROM pragma_table_info('databases')",
      );
      const since = notedStart(clock.calendar());
      const kept = Object.keys(recovery.jumps).map(Number);
      const placed = columns.has('placement') ? placeRecovered(node.incarnation, kept) : [];
      const lostCopies = withRestoredFiles(agent.catalog, recovery.lostCopies);
      const changes = changesFor({ ...recovery, lostCopies }, columns.has('jumps'));
      const tenures = agent.catalog.volumes.size > 0 ? skipLostTenures(clock.calendar()) : [];
      const restores = agent.catalog.volumeRestores.flatMap(giveUpRestore);
      await table.change([...changes, ...placed, ...tenures, ...restores, ...since], STEP_MS);
      await agent.catchUp(STEP_MS);
      saveRecovery(disk, storage.directory.path, { ...recovery, isNoted: true });
      resume();
      return;
    } catch (error) {
      scope.expect(error, isOperational);
      logger.info?.('The end of the recovery has to wait', { reason: messageOf(error) });
    }
  }
}

/** Removes the file. The node may then serve clients. */
export function endRecovery({ node }: Parts): void {
  const { disk, storage } = node.opened;
  disk.remove(recoveryPathIn(storage.directory.path));
  disk.syncDirectory(storage.directory.path);
  removeLeftoversOfRecovery(disk, storage.directory.path);
}

/** Deletes the files that an ended or aborted recovery has left. The directory must be locked. */
export function removeLeftoversOfRecovery(disk: Disk, directory: string): void {
  try {
    removeFlatFolder(disk, scratchPathIn(directory));
  } catch (error) {
    // A killed command may have left files of root. They only take space.
    if (!hasCode(error, 'disk')) throw error;
  }
  if (!disk.exists(recoveryPathIn(directory))) removeFlatFolder(disk, copiesPathIn(directory));
}

/** Returns the folder with the earlier states that a plan goes back to. */
export function copiesPathIn(directory: string): string {
  return `${directory}/recovered`;
}

/** Durably moves the earlier states of a plan out of the temporary folder. */
export function keepPlannedCopies(disk: Disk, directory: string): void {
  const scratch = scratchPathIn(directory);
  const names = disk.list(scratch).filter((name) => name.endsWith('.copy'));
  if (names.length === 0) return;
  const kept = copiesPathIn(directory);
  if (!disk.exists(kept)) disk.makeDirectory(kept);
  for (const name of names) disk.rename(`${scratch}/${name}`, `${kept}/${name}`);
  disk.syncDirectory(kept);
  disk.syncDirectory(directory);
}

/** Returns the path of the file in a data directory. */
export function recoveryPathIn(directory: string): string {
  return `${directory}/recovered.json`;
}

/** Durably replaces the file. */
export function saveRecovery(disk: Disk, directory: string, recovery: Recovery): void {
  const text = JSON.stringify({ format: 1, ...recovery });
  replaceFile(disk, recoveryPathIn(directory), encodeText(text));
}

/** Adds the copies of SQLite files that belong to a lost copy of their volume's metadata. */
export function withRestoredFiles(catalog: Catalog, lostCopies: readonly GroupId[]): GroupId[] {
  const lost = new Set(lostCopies.map((id) => catalog.databases.get(id)?.settings.volume));
  const files = catalog.operations.flatMap((operation) => {
    const volume = volumeOfOperation(catalog, operation);
    return volume !== null && lost.has(volume) ? (operation.made ?? []) : [];
  });
  return [...new Set([...lostCopies, ...files])];
}

function giveUpRestore(token: string): Change[] {
  const text = 'Cannot end the restore: the cluster was recovered meanwhile. Check the volume';
  return failRestore(token, new QuorliteError('invalid-request', text));
}

function changesFor(
  { jumps, lostCopies, origins, survived }: Recovery,
  hasColumn: boolean,
): Change[] {
  const append = `UPDATE databases SET jumps = json_insert(jumps, '$[#]', json(one.value))
    FROM json_each(?) AS one WHERE databases.id = CAST(one.key AS INTEGER)`;
  // The catalog's record counts only once the file is gone.
  const archive = survived?.archive === 'given up' ? 'given up' : 'too late';
  const hasArchive = survived !== null && survived.isPresumed !== true;
  return [
    ...(hasColumn ? [] : COLUMNS),
    [append, JSON.stringify(jumps)],
    ...lostCopies.flatMap(abandon),
    ...(hasArchive ? notedSurvived({ ...survived, archive }) : []),
    ...(origins.length > 0 ? separatedFrom(origins) : []),
    [`UPDATE sqlite_sequence SET seq = seq + ${LOST_GROUPS_MAX} WHERE name = 'databases'`],
  ];
}
