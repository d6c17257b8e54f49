import type { Disk } from '../../base/disk/disk.ts';
import { checkFreeSpace } from '../../base/disk/free-space.ts';
import { runTask } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { FILE_HEADER_BYTES, readFileHeader } from '../../sqlite/load/file-header.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { writeCopy } from '../../sqlite/pages/copy.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';
import { KeptReplies } from './kept-replies.ts';
import { factsOf } from './metadata.ts';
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
}

/** What a group with new content starts from, apart from its pages. */
export interface Start {
  /** Its log continues after this index. */
  readonly index: Index;
  /** The values of the replicated PRAGMAs, encoded by `packSettings`. */
  readonly settings: number;
  /** The replies to earlier requests that the content may include. Default: none. */
  readonly replies?: KeptReplies | undefined;
}

/** Returns the mark of content that has no history. */
export function newMark(clock: Clock, { index, settings, replies }: Start): StateMark {
  const clockMs = Math.floor(clock.calendar());
  const kept = (replies ?? new KeptReplies()).movedTo(index);
  return { index, ...factsOf({ ...FIRST_STATE, clockMs, settings }, kept) };
}

/** Converts a SQLite file to the initial snapshot of a Raft group. */
export async function importFile({ disk, clock, from, to: path, mark }: Import): Promise<void> {
  const file = disk.open(from, 'existing');
  try {
    const header = Buffer.alloc(FILE_HEADER_BYTES);
    file.read(header, 0);
    const bytes = readFileHeader(header).bytes ?? file.size();
    checkFreeSpace(disk, from, bytes);
    const pages: BaseFile = {
      pageCount: bytes / PAGE_BYTES,
      read: (page, into, at) => {
        const place = into.subarray(at, at + PAGE_BYTES);
        file.read(place, (page - 1) * PAGE_BYTES);
        if (page !== 1) return;
        toPlain(place, false);
        // Very old versions of SQLite left the page count out.
        new DataView(place.buffer, place.byteOffset).setUint32(28, pages.pageCount);
      },
    };
    await new Promise<void>((resolve, reject) => {
      runTask(writeCopy({ disk, clock, path }, pages, mark), { cancelled: false }, ({ error }) =>
        error === null ? resolve() : reject(error),
      );
    });
  } finally {
    file.close();
  }
}
