/** Each large transaction passes this check before it enters the log, be it of SQL or of pages. */

import type { QuorliteError } from '../../base/pure/errors.ts';
import { SMALL_TRANSACTION_BYTES } from '../state/changed-pages.ts';
import type { Written } from '../state/long-work.ts';
import type { FullDiskRules } from './full-disk.ts';

/** What a node does for the large transactions of one database. */
export interface LargeWrites {
  /** Claims `bytes` of each voter's disk. Resolves with the refusal if no majority has them. */
  claim(bytes: number): Promise<QuorliteError | null>;
  /** Call it when this node's disk had no room for a transaction. */
  onRefused(): void;
}

/** What `RoomCheck` uses of its database. */
export interface RoomCheckParts {
  readonly largeWrites?: LargeWrites | undefined;
  readonly fullDisk: Pick<FullDiskRules, 'changeBytesMax' | 'fullVoter'>;
}

/** The check of one transaction. Make it when that begins. */
export class RoomCheck {
  /** The limit at the transaction's start. Its own temporary files may fill the disk later. */
  readonly changeBytesMax: number;
  readonly #largeWrites: LargeWrites | undefined;

  constructor({ largeWrites, fullDisk }: RoomCheckParts) {
    this.changeBytesMax = fullDisk.changeBytesMax;
    this.#largeWrites = largeWrites;
  }

  /** Finds out whether a majority has room for a commit. A small one is answered at once. */
  admit({ diskBytes = 0 }: Written, done: (refusal: QuorliteError | null) => void): void {
    if (this.#largeWrites === undefined || diskBytes <= SMALL_TRANSACTION_BYTES) return done(null);
    void this.#largeWrites.claim(diskBytes).then(done);
  }

  /** Call it when the transaction fails before `admit`. A full disk is a problem of its own. */
  onFailure({ code }: QuorliteError): void {
    if (code === 'disk-full' && this.changeBytesMax === Infinity) this.#largeWrites?.onRefused();
  }
}
