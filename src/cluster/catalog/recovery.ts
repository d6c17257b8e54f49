/**
 * After `quorlite recover`, clients may hold log indexes and ids that the survivor never got. They
 * must not get a second meaning, so each log continues far above its end. `recover` leaves a file
 * with these jumps, and the node moves it into the catalog before it serves any request.
 */

import type { Disk } from '../../base/disk/disk.ts';
import { replaceFile } from '../../base/disk/replace-file.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Random } from '../../base/pure/prng.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { placeRecovered } from '../placement/transitions.ts';
import { notedStart } from './archive-notes.ts';
import type { Change } from './ask.ts';
import { farAbove } from './log-indexes.ts';
import { type Parts, STEP_MS } from './parts.ts';
import type { Jump } from './records.ts';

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

/** Chooses a jump for each log that ends at `ends`, and saves them in a data directory. */
export function planJumps(
  { disk, random }: { readonly disk: Disk; readonly random: Random },
  directory: string,
  ends: ReadonlyMap<GroupId, Index>,
): ReadonlyMap<GroupId, Jump> {
  const earlier = loadJumps(disk, directory) ?? {};
  const jumps = new Map<GroupId, Jump>();
  for (const [group, end] of ends) {
    // An interrupted recovery may have made its jump, or a part of it.
    const [from, to] = earlier[group] ?? [end, -1];
    jumps.set(group, [from, to >= end ? to : farAbove(end, random)]);
  }
  const text = JSON.stringify({ format: 1, jumps: { ...earlier, ...Object.fromEntries(jumps) } });
  replaceFile(disk, pathIn(directory), encodeText(text));
  return jumps;
}

/** Returns the jumps by group, or null if there is no file. @throws {QuorliteError} `corrupt` */
export function loadJumps(disk: Disk, directory: string): Readonly<Record<GroupId, Jump>> | null {
  const path = pathIn(directory);
  if (!disk.exists(path)) return null;
  const text = decodeText(disk.readAll(path));
  try {
    return (JSON.parse(text) as { jumps: Record<GroupId, Jump> }).jumps;
  } catch (cause) {
    throw new QuorliteError('corrupt', `Cannot read ${path}: it is not JSON`, { cause });
  }
}

/** Moves the jumps into the catalog. Resolves when that is done, or the node has stopped. */
export async function noteJumps(
  parts: Parts,
  jumps: Readonly<Record<GroupId, Jump>>,
): Promise<void> {
  const { agent, clock, node, table, logger } = parts;
  const { disk, storage } = node.opened;
  for (; !agent.isStopped; await sleep(clock, AGAIN_MS)) {
    try {
      await agent.catchUp(STEP_MS);
      const columns = await table.readPairs(
        "SELECT name, type FROM pragma_table_info('databases')",
      );
      const since = notedStart(clock.calendar());
      const kept = Object.keys(jumps).map(Number);
      const placed = columns.has('placement') ? placeRecovered(node.incarnation, kept) : [];
      await table.change(
        [...changesFor(jumps, columns.has('jumps')), ...placed, ...since],
        STEP_MS,
      );
      await agent.catchUp(STEP_MS);
      disk.remove(pathIn(storage.directory.path));
      disk.syncDirectory(storage.directory.path);
      return;
    } catch (error) {
      logger.info?.('The end of the recovery has to wait', { reason: messageOf(error) });
    }
  }
}

function changesFor(jumps: Readonly<Record<GroupId, Jump>>, hasColumn: boolean): Change[] {
  const append = `UPDATE databases SET jumps = json_insert(jumps, '$[#]', json(one.value))
    FROM json_each(?) AS one WHERE databases.id = CAST(one.key AS INTEGER)`;
  return [
    ...(hasColumn ? [] : COLUMNS),
    [append, JSON.stringify(jumps)],
    [`UPDATE sqlite_sequence SET seq = seq + ${LOST_GROUPS_MAX} WHERE name = 'databases'`],
  ];
}

function pathIn(directory: string): string {
  return `${directory}/recovered.json`;
}
