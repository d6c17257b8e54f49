import type { Contents } from './contents.ts';
import type { VolumeContext } from './context.ts';
import type { Conversions } from './conversions.ts';
import type { Inode, Slot } from './inode.ts';
import type { Steps } from './protocol.ts';
import {
  companionOf,
  frameBytesOf,
  isHot,
  isJournalMagic,
  isSqlite,
  statedBytes,
  viewOf,
  WAL,
} from './sqlite-format.ts';

/**
 * A new file that gets more than this in its first transaction is probably a backup. It becomes a
 * database only with a second one.
 */
const FIRST_COMMIT_BYTES_MAX = 65_536;

/** What is known of the writes to a file since it was opened. */
interface Writes {
  hasOverwritten: boolean;
  /** In a WAL: the frame that is being written, if it is known to be no commit. */
  plainFrame: number | null;
}

/**
 * Writes files that are stored as bytes. SQLite may commit without a sync, so each write waits that
 * could be the last one of a commit. The end of a transaction lets the file become a database.
 */
export class PlainSqlite {
  readonly #context: VolumeContext;
  readonly #contents: Contents;
  readonly #conversions: Conversions;
  readonly #writes = new Map<Inode, Writes>();

  constructor(context: VolumeContext, contents: Contents, conversions: Conversions) {
    this.#context = context;
    this.#contents = contents;
    this.#conversions = conversions;
  }

  *write(inode: Inode, position: number, data: Uint8Array): Steps {
    const { outbox } = this.#context;
    const writes = this.#writesOf(inode);
    const head = yield* this.#contents.head(inode);
    const before = position === 0 ? head.slice() : head;
    writes.hasOverwritten ||= position < inode.size;
    yield* this.#contents.write(inode, position, data);
    const frameBytes = frameBytesOf(head);
    if (frameBytes !== null) {
      outbox.mustWait ||= mayCommitFrame(writes, frameBytes, { position, data });
      const main = mainOf(inode.ownSlot, 'wal');
      const isHeader = position === 0 && data.length === WAL.headerBytes;
      if (isHeader && main !== null) yield* this.#conversions.toDatabase(main, inode);
    } else if (isSqlite(head)) {
      // A file that only grows, such as a backup, is no database before it is whole.
      if (writes.hasOverwritten || inode.size >= statedBytes(head))
        yield* this.#onMainWritten(inode);
    } else if (position === 0 && !isHot(head)) yield* this.onEnded(inode.ownSlot, before);
  }

  /** The file at `slot`, which began with `head`, was deleted, emptied or zeroed. */
  *onEnded(slot: Slot, head: Uint8Array): Steps {
    if (!isJournalMagic(head.subarray(0, 8))) return;
    this.#context.outbox.mustWait = true;
    const main = mainOf(slot, 'journal');
    const inode = main?.parent.entries?.get(main.name);
    if (main === null || inode === undefined) return;
    const wasEmpty = viewOf(head).getUint32(16) === 0;
    if (!wasEmpty || inode.size <= FIRST_COMMIT_BYTES_MAX)
      yield* this.#conversions.toDatabase(main, null);
  }

  /** Notes that a file was overwritten while it still was a database. */
  onOverwritten(inode: Inode): void {
    this.#writesOf(inode).hasOverwritten = true;
  }

  onClosed(inode: Inode): void {
    this.#writes.delete(inode);
  }

  /** With `journal_mode` OFF or MEMORY, nothing shows which write ends a transaction. */
  *#onMainWritten(inode: Inode): Steps {
    const { outbox } = this.#context;
    for (const [role, companion] of yield* this.#conversions.companionsAt(inode.ownSlot)) {
      if (!companion.isFile || companion.database !== null) continue;
      const head = yield* this.#contents.head(companion);
      if (role === 'wal' ? frameBytesOf(head) === null : !isHot(head)) continue;
      // One that this writer has only found may be a leftover, which SQLite ignores.
      outbox.mustWait ||= role === 'wal' ? companion.opens === 0 : !companion.isWritten;
      return;
    }
    outbox.mustWait = true;
    if (this.#writesOf(inode).hasOverwritten) yield* outbox.notice(inode, 'kept as bytes');
  }

  #writesOf(inode: Inode): Writes {
    const writes = this.#writes.get(inode) ?? { hasOverwritten: false, plainFrame: null };
    this.#writes.set(inode, writes);
    return writes;
  }
}

/** Returns the name of the database whose companion `slot` is, or null if it has another role. */
function mainOf({ parent, name }: Slot, role: 'wal' | 'journal'): Slot | null {
  const companion = companionOf(name);
  return companion?.role === role ? { parent, name: companion.main } : null;
}

/** Whether a write to a WAL may complete a commit. */
function mayCommitFrame(
  writes: Writes,
  frameBytes: number,
  { position, data }: { readonly position: number; readonly data: Uint8Array },
): boolean {
  const frame = Math.floor((position - WAL.headerBytes) / frameBytes);
  const offset = position - WAL.headerBytes - frame * frameBytes;
  const isInside = frame >= 0 && offset + data.length <= frameBytes;
  // The second field of a frame is 0 unless the frame commits.
  const isMarkedPlain = offset === 0 && data.length >= 8 && viewOf(data).getUint32(4) === 0;
  const isPlain = isInside && (isMarkedPlain || (offset >= 8 && frame === writes.plainFrame));
  writes.plainFrame = isPlain ? frame : null;
  return !isPlain;
}
