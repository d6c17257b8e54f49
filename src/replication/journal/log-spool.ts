import { checkFreeSpace } from '../../base/disk/free-space.ts';
import type { ReserveDescriptor } from '../../base/disk/reserve-descriptor.ts';
import { Spool } from '../../base/disk/spool.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import { LogMemory, type LogSpool, unlimitedMemory } from '../raft/log-memory.ts';
import type { JournalOptions } from './journal-options.ts';

/** Each log can leave about this much unused in its oldest file. */
const FILE_BYTES_MIN = 1_048_576;

/** Returns the memory for all logs of a journal. The next start deletes the files that are left. */
export function makeLogMemory(options: JournalOptions, reserve: ReserveDescriptor): LogMemory {
  if (options.logMemory === undefined) return unlimitedMemory();
  let count = 0;
  return new LogMemory(options.logMemory, () => makeSpool(options, `entries-${count++}`, reserve));
}

function makeSpool(
  { disk, directory, onFatal }: JournalOptions,
  name: string,
  reserve: ReserveDescriptor,
): LogSpool {
  const spool = new Spool(disk, `${directory}/${name}`, FILE_BYTES_MIN);
  return (bytes) => {
    try {
      checkFreeSpace(disk, directory, bytes.length);
      reserve.take();
      return stoppingOnFailure(spool.add(bytes), reserve, onFatal);
    } catch (error) {
      // The journal has the entries too, so they can as well stay in memory.
      if (error instanceof QuorliteError) return null;
      throw error;
    }
  };
}

/** A log cannot go on without its entries. The next start reads them from the journal. */
function stoppingOnFailure(
  bytes: SpooledBytes,
  reserve: ReserveDescriptor,
  onFatal: JournalOptions['onFatal'],
): SpooledBytes {
  const read = (): Uint8Array => {
    try {
      return reserve.lendTo(() => bytes.read());
    } catch (error) {
      onFatal(QuorliteError.from(error, 'disk'));
      throw error;
    }
  };
  return { ...bytes, read };
}
