/** Rebuilds a database from an archive. It needs no cluster. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { type Rebuilt, Replay } from '../../database/history/replay.ts';
import { Archive, type Wanted } from './branches/archive.ts';
import type { Choice } from './choose.ts';
import type { Access } from './encrypted-store.ts';
import { readBase, readReplies } from './objects.ts';
import type { Reader } from './reader.ts';

/** An archive, and where its states are rebuilt. */
export interface ArchiveSource {
  readonly reader: Reader;
  readonly makePages: (bytes: number) => PageFile;
  /** Returns the last state that a recovered node has of a group, or null. */
  readonly survivingState?: (key: string) => Promise<{ pages: PageFile; point: Rebuilt } | null>;
}

/** Opens the branch that has a moment. @throws {QuorliteError} that names the archive */
export function openArchive(access: Access, wanted?: Wanted): Promise<Reader> {
  return readingArchive(access, async () => (await Archive.open(access)).read(wanted));
}

/** Runs `work`, and names the archive in its error. */
export function readingArchive<T>({ store }: Access, work: () => Promise<T> | T): Promise<T> {
  return explained(`Cannot read the archive ${store.place}`, work);
}

/** Runs `work`, and puts `attempt` before the message of its error. */
export async function explained<T>(attempt: string, work: () => Promise<T> | T): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const { code, message } = QuorliteError.from(cause, 'disk');
    throw new QuorliteError(code, `${attempt}: ${message}`, { cause });
  }
}

/** Rebuilds a state from the objects of its own span. @throws {QuorliteError} `corrupt`, `disk` */
export async function rebuildFrom(
  reader: Reader,
  { archived, span, moment }: Pick<Choice, 'archived' | 'span' | 'moment'>,
  pages: PageFile,
): Promise<Rebuilt> {
  const { store } = reader.holderOf(span);
  await readBase(store, span, (first, bytes) => pages.fill(first, bytes));
  pages.pageCount = span.pageCount;
  const replay = new Replay(pages, span.point, moment, await readReplies(store, span));
  await replaySpan(reader.blocks(archived.key, span), replay);
  if (replay.isDone || replay.read.digest === span.end.digest) return replay.result();
  throw new QuorliteError('corrupt', `the entries after ${replay.read.index} are missing`);
}

/** Passes blocks to `replay` until that is done. @throws {QuorliteError} `corrupt`, `disk` */
export async function replaySpan(
  blocks: AsyncIterable<Uint8Array>,
  replay: Pick<Replay, 'isDone' | 'take'>,
): Promise<void> {
  for await (const block of replay.isDone ? [] : blocks) {
    for (const _ of replay.take(block));
    if (replay.isDone) return;
  }
}
