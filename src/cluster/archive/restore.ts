/** Rebuilds a database from an archive. It needs no cluster. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { type Rebuilt, Replay } from '../../database/history/replay.ts';
import { type Choice, periodsText } from './choose.ts';
import { readBase, readReplies } from './objects.ts';
import { Reader } from './reader.ts';
import { type Access, SealedStore } from './sealed-store.ts';

/** An archive, and where its states are rebuilt. */
export interface ArchiveSource {
  readonly reader: Reader;
  readonly makePages: (bytes: number) => PageFile;
}

/** Opens an archive to read it. @throws {QuorliteError} that names the archive */
export function openArchive(access: Access): Promise<Reader> {
  return explained(`Cannot read the archive ${access.store.place}`, async () =>
    Reader.open(await SealedStore.open(access)),
  );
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

/** Rebuilds the chosen state in `pages`. @throws {QuorliteError} `corrupt`, `disk` */
export async function rebuildFrom(
  reader: Reader,
  { archived, span, moment }: Pick<Choice, 'archived' | 'span' | 'moment'>,
  pages: PageFile,
): Promise<Rebuilt> {
  let replay: Replay | null = null;
  try {
    await readBase(reader.store, span, (first, bytes) => pages.fill(first, bytes));
    pages.pageCount = span.pageCount;
    replay = new Replay(pages, span.point, moment, await readReplies(reader.store, span));
    for await (const block of replay.isDone ? [] : reader.blocks(archived.key, span)) {
      for (const _ of replay.take(block));
      if (replay.isDone) break;
    }
    if (replay.isDone || replay.read.digest === span.end.digest) return replay.result();
    throw new QuorliteError('corrupt', `the entries after ${replay.read.index} are missing`);
  } catch (cause) {
    if (!(cause instanceof QuorliteError) || cause.code !== 'corrupt') throw cause;
    const left = replay === null ? [] : [{ ...span, end: replay.point }];
    const spans = archived.spans.flatMap((one) => (one === span ? left : one));
    const rest = `still has ${periodsText([{ ...archived, spans }])}`;
    const text = `The archive ${spans.length > 0 ? rest : 'has no other copy of this content'}`;
    throw new QuorliteError('corrupt', `${cause.message}. ${text}`, { cause });
  }
}
