import { createHash } from 'node:crypto';

import type { Clock } from '../pure/clock.ts';
import { QuorliteError } from '../pure/errors.ts';
import type { DiskFile } from './disk.ts';

/** Bytes to hash per event loop turn. Hashing this much takes about a millisecond. */
const CHUNK_BYTES = 1024 * 1024;

/** A flag that cancels asynchronous work. Cancelled work does not call its callback. */
export interface Cancellation {
  cancelled: boolean;
}

/** The size and hash of a file. */
export interface FileHash {
  readonly size: number;
  /** SHA-256, 64 hexadecimal digits. */
  readonly hash: string;
}

/** Hashes a file, one chunk per event loop turn, so that networking and timers are not blocked. */
export function hashFile(
  file: Pick<DiskFile, 'read'>,
  clock: Clock,
  cancellation: Cancellation,
  done: (error: QuorliteError | null, result: FileHash | null) => void,
): void {
  const hash = createHash('sha256');
  const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  let size = 0;
  const step = (): void => {
    if (cancellation.cancelled) return;
    let count: number;
    try {
      count = file.read(chunk, size);
    } catch (error) {
      done(QuorliteError.from(error, 'disk'), null);
      return;
    }
    hash.update(chunk.subarray(0, count));
    size += count;
    if (count === CHUNK_BYTES) clock.defer(step);
    else done(null, { size, hash: hash.digest('hex') });
  };
  step();
}
