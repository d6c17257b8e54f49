/**
 * Makes the files of a left-out volume usable as they are. The metadata gets a new group without a
 * mark, which stores the present position of each SQLite file. So the history and the archive have
 * a consistent volume from then on, and the earlier moments keep the mark of their own group.
 */

import { CleanupStack } from '../../../base/pure/cleanup-stack.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { Change } from '../../../cluster/catalog/ask.ts';
import type { DatabaseRecord } from '../../../cluster/catalog/records.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import { Tenure } from '../../../cluster/control/tenure.ts';
import { makePages } from '../../../cluster/history/local-history.ts';
import { after, publish } from '../../../cluster/history/publish.ts';
import { Pace } from '../../../database/history/pace.ts';
import type { PageFile } from '../../../database/history/page-file.ts';
import { moved } from '../../../database/state/failure.ts';
import { KeptReplies } from '../../../database/state/kept-replies.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../core/protocol.ts';
import { settleLostFiles } from '../../past/lost-files.ts';
import { filesIn } from '../../past/metadata-files.ts';
import { MetadataSql, withMetadataSql } from '../../past/metadata-sql.ts';
import { redoIn } from '../../past/redo-pages.ts';
import { pagesOf } from '../../past/snapshot-bytes.ts';
import { recordsOf } from '../../tables/databases.ts';
import type { VolumeParts } from '../../tables/group.ts';
import { allowsUse } from '../../tables/left-out.ts';
import { type Position, storePositions } from '../../tables/positions.ts';
import { findRedo, moveRedo } from '../../tables/redo.ts';

/**
 * Stores a loss, and replaces `metadata`. Returns a warning for each file that cannot be read.
 *
 * @throws {QuorliteError} `invalid-request` if the volume is not left out, or has no files
 */
export async function acceptFiles(parts: VolumeParts, metadata: DatabaseRecord): Promise<string[]> {
  const { agent, node, clock, scope, operations } = parts;
  const name = String(metadata.name);
  const volume = String(metadata.settings.volume);
  if (allowsUse(agent.catalog.leftOut.get(metadata.id), { kind: 'mount' }))
    throw new QuorliteError('invalid-request', 'it is not left out');
  await node.writeBarrier.pass(STEP_MS);
  const pace = new Pace(clock, scope.signal);
  const blobs = node.blobs.ofVolume(volume);
  using _pin = blobs.pins.pin();
  using pages = await copyOf(parts, name, pace);
  if (filesIn(pages, []) === null)
    throw new QuorliteError('invalid-request', 'it lacks its first files. Drop it instead');
  const start = await after(parts, operations.get(name), false);
  const missing = await fitToFiles(parts, pages, { metadata, begins: start.index });
  // No node would take the metadata while a blob is neither there nor known to be lost.
  const damaged = await settleLostFiles(pages, blobs, pace);
  using room = operations.rooms.open({ isRestore: true });
  await room.require({ bytes: pages.pageCount * PAGE_BYTES, extraBytes: 0 });
  await reportLoss(parts, volume);
  await publish(parts, {
    name,
    pages,
    point: { settings: start.settings, replies: start.replies ?? new KeptReplies() },
    settings: {},
    check: (old) => {
      if (old?.id !== metadata.id) throw moved();
    },
    lastIndex: 0,
    begins: start.index,
    operation: { endsLeftOut: true, room },
  });
  return [...missing, ...damaged];
}

/** Copies the present state of a database. That needs no history. The caller disposes of it. */
async function copyOf(parts: VolumeParts, name: string, pace: Pace): Promise<PageFile> {
  const connection = new Tenure(parts, 0).connect(name, () => {});
  using _connection = { [Symbol.dispose]: () => connection.release() };
  const { pageCount } = await connection.begin(STEP_MS);
  using unused = new CleanupStack();
  const pages = unused.use(makePages(parts, pageCount * PAGE_BYTES));
  const read = (first: number, count: number): Uint8Array => connection.read(first, count);
  for (const piece of pagesOf({ token: '', pageCount, read })) {
    pages.fill(pages.pageCount + 1, piece);
    pages.pageCount += piece.length / PAGE_BYTES;
    if (pace.isDue) await pace.pause();
  }
  unused.move();
  return pages;
}

/**
 * Makes a copy of the metadata, whose log `begins` anew, name the present states of its SQLite
 * files. Returns a warning for each file that has lost its database.
 */
async function fitToFiles(
  parts: VolumeParts,
  pages: PageFile,
  { metadata, begins }: { readonly metadata: DatabaseRecord; readonly begins: Index },
): Promise<string[]> {
  const records = recordsOf(parts.agent.catalog, String(metadata.settings.volume));
  const batch = redoIn(pages);
  const positions: Position[] = [];
  const moves: Change[] = [];
  for (const token of tokensIn(pages)) {
    const file = records.get(token);
    positions.push([token, file === undefined ? null : await positionOf(parts, file)]);
    if (file === undefined) continue;
    const redo = findRedo(batch, token, { metadata, file });
    if (redo !== null) moves.push(moveRedo(redo, { metadata: { begins }, file }));
  }
  const lacking = (filesIn(pages, []) ?? []).filter(({ token }) => !records.has(token));
  withMetadataSql(pages, (run) => {
    for (const statement of [storePositions(positions), ...moves]) run(...statement);
  });
  const lack = 'has lost its database, so opening it fails. Replace or delete the file';
  return lacking.map(({ name }) => `${JSON.stringify(name)} ${lack}`);
}

function tokensIn(pages: PageFile): string[] {
  using sql = new MetadataSql(pages);
  return [...sql.rows('SELECT token FROM inode WHERE token NOT NULL')];
}

/** Returns the last entry of a database, as the start of a tenure stores it. */
async function positionOf({ node }: VolumeParts, file: DatabaseRecord): Promise<Index> {
  const held = node.held.get(file.id);
  if (held === undefined) throw moved();
  try {
    return await held.use(async (database) => {
      await database.caughtUp(STEP_MS);
      const index = node.machines.get(file.id)?.recorder?.last.index;
      if (index === undefined) throw moved();
      return index;
    });
  } catch (cause) {
    if (!(cause instanceof QuorliteError)) throw cause;
    const remedy = 'Try again. If its data is lost, drop or load it with the option "force"';
    const text = `its database ${file.name} does not answer (${cause.message}). ${remedy}`;
    throw new QuorliteError(cause.code, text, { cause });
  }
}

/** The operator may have dismissed the loss that came with the mark. */
async function reportLoss({ logger, losses }: VolumeParts, volume: string): Promise<void> {
  const message =
    `The volume ${volume} may have missing files, or files of different times, because it was ` +
    'left out, and an operator has asked to accept its files';
  problemsOf(logger).raise({ kind: 'recovery-loss', subject: message, message });
  await losses.send(STEP_MS);
}
