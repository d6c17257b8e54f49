import type { Disk } from '../../base/disk/disk.ts';
import { finished } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { FILE_HEADER_BYTES, readFileHeader } from '../../sqlite/load/file-header.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { turnIntoCopy, writeCopy } from '../../sqlite/pages/copy.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import { ReadAhead } from '../../sqlite/pages/read-ahead.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';
import { KeptReplies } from './kept-replies.ts';
import { factsOf } from './metadata.ts';
import { type Ancestry, runsAfter } from './runs.ts';
import { FIRST_STATE } from './sequence.ts';

/** Options of `importFile`. */
export interface Import {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Path of a checked SQLite file with 4096-byte pages, which no other process is using. */
  readonly from: string;
  /** Path of the snapshot file to create. A Raft group can start from it. */
  readonly to: string;
  readonly mark: StateMark;
  /** Whether `from` may itself become the snapshot. */
  readonly isTemporary: boolean;
}

/** What a group with new content starts from, apart from its pages. */
export interface Start {
  /** Its log continues after this index. */
  readonly index: Index;
  /** The values of the replicated PRAGMAs, encoded by `packSettings`. */
  readonly settings: number;
  /** The replies to earlier requests that the content may include. Default: none. */
  readonly replies?: KeptReplies | undefined;
  /** A random digest, which tells the content from any other at that index. Default: zeros. */
  readonly digest?: string;
  /** The states that the content is known to contain. Default: none. */
  readonly ancestry?: Ancestry | undefined;
}

/** Returns the mark of content that has no history. */
export function newMark(clock: Clock, start: Start): StateMark {
  const { index, settings, replies, digest = FIRST_STATE.digest, ancestry = [] } = start;
  const runs = runsAfter(ancestry, null);
  const clockMs = Math.floor(clock.calendar());
  const kept = (replies ?? new KeptReplies()).movedTo(index);
  return { index, ...factsOf({ ...FIRST_STATE, digest, clockMs, settings, runs }, kept) };
}

/** Converts a SQLite file to the initial snapshot of a Raft group. */
export async function importFile(options: Import): Promise<void> {
  const { disk, clock, from, to: path, mark, isTemporary } = options;
  const file = disk.open(from, 'existing');
  try {
    const header = Buffer.alloc(FILE_HEADER_BYTES);
    file.read(header, 0);
    const bytes = readFileHeader(header).bytes ?? file.size();
    const ahead = new ReadAhead(file, { writeSequence: 0 });
    const pages: BaseFile = {
      pageCount: bytes / PAGE_BYTES,
      read: (page, into, at) => {
        const place = into.subarray(at, at + PAGE_BYTES);
        ahead.read(place, (page - 1) * PAGE_BYTES);
        if (page !== 1) return;
        toPlain(place, false);
        // Very old versions of SQLite left the page count out.
        new DataView(place.buffer, place.byteOffset).setUint32(28, pages.pageCount);
      },
    };
    const to = { disk, clock, path };
    if (isTemporary) await finished(turnIntoCopy(to, { path: from, file, pages }, mark));
    else await finished(writeCopy(to, pages, mark));
  } finally {
    file.close();
  }
}
