import { checkFreeSpace } from '../../base/disk/free-space.ts';
import { Spool } from '../../base/disk/spool.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import type { LogSpool } from '../raft/entry-data.ts';
import type { JournalOptions } from './journal-options.ts';

/** Returns the spool for all logs of a journal. The next start deletes what is left of it. */
export function makeLogSpool(options: JournalOptions): LogSpool {
  const { disk, directory, logMemoryBytes = Infinity, onFatal } = options;
  const spool = new Spool(disk, `${directory}/entries`);
  const add = (bytes: Uint8Array): SpooledBytes | null => {
    try {
      checkFreeSpace(disk, directory, bytes.length);
      return stoppingOnFailure(spool.add(bytes), onFatal);
    } catch (error) {
      // The journal has the entries too, so they can as well stay in memory.
      if (error instanceof QuorliteError) return null;
      throw error;
    }
  };
  return { memoryBytes: logMemoryBytes, add };
}

/** A log cannot go on without its entries. The next start reads them from the journal. */
function stoppingOnFailure(bytes: SpooledBytes, onFatal: JournalOptions['onFatal']): SpooledBytes {
  const read = (): Uint8Array => {
    try {
      return bytes.read();
    } catch (error) {
      onFatal(QuorliteError.from(error, 'disk'));
      throw error;
    }
  };
  return { ...bytes, read };
}
