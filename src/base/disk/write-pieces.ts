import type { Clock } from '../pure/clock.ts';
import type { Disk, DiskFile } from './disk.ts';

/** The most bytes that are written in one turn of the event loop. */
const TURN_BYTES = 1_048_576;

/** Unsynced data is flushed in steps, because one large flush would delay the journal's syncs. */
const SYNC_BYTES = 16_777_216;

/**
 * Writes `pieces` to a new file. The caller must remove the file, also after a failure.
 *
 * @throws {QuorliteError} `disk`, `disk-full`; or what `pieces` throws
 */
export async function writePieces(
  { disk, clock }: { readonly disk: Disk; readonly clock: Clock },
  path: string,
  pieces: AsyncIterable<Uint8Array>,
): Promise<void> {
  const file = disk.open(path, 'create');
  try {
    let [length, pausedAt, syncedAt] = [0, 0, 0];
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; at += TURN_BYTES) {
        const part = piece.subarray(at, at + TURN_BYTES);
        file.write(part, length);
        length += part.length;
        if (length - pausedAt < TURN_BYTES) continue;
        pausedAt = length;
        await new Promise<void>((resolve) => clock.defer(resolve));
        if (length - syncedAt < SYNC_BYTES) continue;
        syncedAt = length;
        await synced(file);
      }
    }
    await synced(file);
  } finally {
    file.close();
  }
}

function synced(file: DiskFile): Promise<void> {
  return new Promise((resolve, reject) => {
    file.syncSoon((error) => (error === null ? resolve() : reject(error)));
  });
}
