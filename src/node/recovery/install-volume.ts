/**
 * Gives a volume the states of one moment. The metadata is replaced last, so an interrupted attempt
 * is simply repeated.
 */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { Pace } from '../../database/history/pace.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { DatabaseToken } from '../../volume/core/protocol.ts';
import { settleLostFiles } from '../../volume/past/lost-files.ts';
import { withMetadataSql } from '../../volume/past/metadata-sql.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import { KEEP_JOURNALS } from '../../volume/past/restore-attempt.ts';
import { interimName, recordsOf } from '../../volume/tables/databases.ts';
import { storePositions } from '../../volume/tables/positions.ts';
import { moveRedo, type Redo } from '../../volume/tables/redo.ts';
import { beginningOf, drop, type RecoveryParts, replace } from './replace.ts';

/** The state of a SQLite file, and the group that it is from. */
export interface InstalledFile {
  readonly group: GroupId;
  readonly isFirst: boolean;
  readonly name: string;
  readonly settings: Partial<DatabaseSettings>;
  /** The position at which the file's database has the state already, or else its pages. */
  readonly content: Index | (() => Promise<RebuiltPages>);
}

/** A state of a volume. The caller disposes of the metadata's pages. */
export interface InstalledVolume {
  readonly metadata: RebuiltPages;
  readonly settings: Partial<DatabaseSettings>;
  readonly files: ReadonlyMap<DatabaseToken, InstalledFile>;
  /** The rows of a joint batch that the files may lack. The first tenure commits them. */
  readonly redo: readonly Redo[];
}

/** Drops the databases of a volume that have none of the tokens. */
export async function dropUnused(
  parts: RecoveryParts,
  volume: string,
  used: Pick<ReadonlySet<DatabaseToken>, 'has'>,
): Promise<void> {
  for (const [token, record] of recordsOf(parts.agent.catalog, volume))
    if (!used.has(token)) await drop(parts, record);
}

/** The node must have the blobs. Returns the new metadata database. @throws {QuorliteError} */
export async function installVolume(
  parts: RecoveryParts,
  volume: string,
  { metadata, settings, files, redo }: InstalledVolume,
): Promise<DatabaseRecord> {
  const { agent, node, clock, scope } = parts;
  // No node would take the metadata while a blob is neither there nor known to be lost.
  await settleLostFiles(metadata.pages, node.blobs.ofVolume(volume), new Pace(clock, scope.signal));
  await dropUnused(parts, volume, files);
  const live = recordsOf(agent.catalog, volume);
  const statements: Change[] = [];
  for (const [token, file] of files) {
    if (typeof file.content === 'number') {
      statements.push(storePositions([[token, file.content]]));
      continue;
    }
    const rebuilt = await file.content();
    using _pages = rebuilt.pages;
    // The first tenure gives each database the name of its path.
    const free = agent.named.has(file.name) ? interimName(token) : file.name;
    const name = live.get(token)?.name ?? free;
    const { made, index } = await replace(parts, { ...rebuilt, name, settings: file.settings });
    statements.push(storePositions([[token, index]]));
    statements.push([
      KEEP_JOURNALS,
      token,
      BigInt(file.group),
      BigInt(made.id),
      BigInt(file.isFirst),
    ]);
  }
  const replacement = { ...metadata, name: metadataDatabaseOf(volume), settings };
  const begins = redo.length === 0 ? undefined : beginningOf(parts, replacement);
  if (begins !== undefined) statements.push(...movesOf(parts, volume, { redo, begins }));
  withMetadataSql(metadata.pages, (run) => {
    for (const statement of statements) run(...statement);
  });
  return (await replace(parts, { ...replacement, begins })).made;
}

/** Returns a state as that of a new attached volume. */
export function renamedTo(
  volume: string,
  { metadata, settings, files, redo }: InstalledVolume,
): InstalledVolume {
  const {
    claim: _claim,
    fork: _fork,
    unfinished: _unfinished,
    ...attached
  } = settings.attached ?? {};
  const renamed = files.entries().map(([token, file], number) => {
    const own = { ...file.settings, volume: `${volume}/${token}` };
    return [token, { ...file, name: `${volume}-${number + 1}`, settings: own }] as const;
  });
  return { metadata, settings: { ...settings, volume, attached }, files: new Map(renamed), redo };
}

/** Returns the statements that keep `redo` valid in a copy of the metadata that `begins` there. */
function movesOf(
  { agent }: RecoveryParts,
  volume: string,
  { redo, begins }: { readonly redo: readonly Redo[]; readonly begins: Index },
): Change[] {
  const installed = recordsOf(agent.catalog, volume);
  return redo.map((row) => {
    const file = must(installed.get(row.token), () => `${row.token} is not installed`);
    return moveRedo(row, { metadata: { begins }, file });
  });
}
