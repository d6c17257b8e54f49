import { checkFreeSpace } from '../../base/disk/free-space.ts';
import { Spool } from '../../base/disk/spool.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import { LogMemory, type LogSpool, unlimitedMemory } from '../raft/log-memory.ts';
import type { JournalOptions } from './journal-options.ts';

/** Each log can leave about this much unused in its oldest file. */
const FILE_BYTES_MIN = 1_048_576;

/** Returns the memory for all logs of a journal. The next start deletes the files that are left. */
export function makeLogMemory(options: JournalOptions): LogMemory {
  if (options.logMemory === undefined) return unlimitedMemory();
  let count = 0;
  return new LogMemory(options.logMemory, () => makeSpool(options, `entries-${count++}`));
}

function makeSpool({ disk, directory, onFatal }: JournalOptions, name: string): LogSpool {
  const spool = new Spool(disk, `${directory}/${name}`, FILE_BYTES_MIN);
  return (bytes) => {
    try {
      checkFreeSpace(disk, directory, bytes.length);
      return stoppingOnFailure(spool.add(bytes), onFatal);
    } catch (error) {
      // The journal has the entries too, so they can as well stay in memory.
      if (error instanceof QuorliteError) return null;
      throw error;
    }
  };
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
