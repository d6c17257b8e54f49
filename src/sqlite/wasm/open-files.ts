import { must } from '../../base/pure/assert.ts';
import { RESULT } from './errors.ts';
import type { VirtualFile } from './files.ts';
import type { Callback, Instance } from './instance.ts';

/**
 * The methods of sqlite3_io_methods, in the order of the C struct; see
 * https://www.sqlite.org/c3ref/io_methods.html.
 */
const SIGNATURES = {
  xClose: 'i:i',
  xRead: 'iiij:i',
  xWrite: 'iiij:i',
  xTruncate: 'ij:i',
  xSync: 'ii:i',
  xFileSize: 'ii:i',
  xLock: 'ii:i',
  xUnlock: 'ii:i',
  xCheckReservedLock: 'ii:i',
  xFileControl: 'iii:i',
  xSectorSize: 'i:i',
  xDeviceCharacteristics: 'i:i',
} as const;

/** Size of our `sqlite3_file` struct: a pointer to its methods, and its index in `OpenFiles`. */
export const FILE_BYTES = 8;

const SECTOR_BYTES = 4096;

/**
 * The flags SQLITE_IOCAP_POWERSAFE_OVERWRITE and SQLITE_IOCAP_SUBPAGE_READ. With the first, SQLite
 * does not pad writes to whole sectors. With the second, it reads long values directly from the
 * file, bypassing its page cache.
 */
const DEVICE_CHARACTERISTICS = 0x1000 | 0x8000;

/** Operations of xFileControl; see https://www.sqlite.org/c3ref/c_fcntl_begin_atomic_write.html. */
const CONTROL_PRAGMA = 14;
const CONTROL_SYNC = 21;
const CONTROL_COMMIT_PHASETWO = 22;

/** An internal PRAGMA. SQLite passes this name to xFileControl before each write transaction. */
const HINT = 'experimental_pragma_20251114';

/** Maps the `sqlite3_file` structs of one SQLite instance to their open `VirtualFile` objects. */
export class OpenFiles {
  readonly #instance: Instance;
  readonly #files: (VirtualFile | undefined)[] = [];
  readonly #methods: number;
  /** The heap address of the name of the PRAGMA that SQLite issues before a write transaction. */
  readonly #hint: number;

  constructor(instance: Instance) {
    this.#instance = instance;
    const { heap } = instance;
    this.#hint = heap.buffer.indexOf(`${HINT}\0`);
    const pointers = instance.addCallbacks(SIGNATURES, this.#callbacks(), RESULT.ioerr);
    const names = Object.keys(SIGNATURES) as (keyof typeof SIGNATURES)[];
    this.#methods = instance.allocate(4 * (1 + names.length));
    heap.int32.set([1, ...names.map((name) => pointers[name])], this.#methods >> 2);
  }

  /** Associates the `sqlite3_file` at `address` with `file`, until SQLite closes it. */
  open(address: number, file: VirtualFile): void {
    const free = this.#files.indexOf(undefined);
    const number = free === -1 ? this.#files.length : free;
    this.#files[number] = file;
    this.#instance.heap.int32.set([this.#methods, number], address >> 2);
  }

  /** Closes all files after a crash, when SQLite can no longer do so. */
  closeAll(): void {
    for (const file of this.#files.splice(0)) file?.close();
  }

  #callbacks(): Record<keyof typeof SIGNATURES, Callback> {
    const { heap } = this.#instance;
    const files = this.#files;
    const at = (address: number): VirtualFile =>
      must(files[heap.word(address + 4)], () => `No file is open at address ${address}`);
    return {
      xClose: (address) => {
        const file = at(address);
        files[heap.word(address + 4)] = undefined;
        file.close();
        return RESULT.ok;
      },
      xRead: (address, to, length, offset) => {
        const read = at(address).read(to, length, offset);
        if (read === length) return RESULT.ok;
        heap.bytes.fill(0, to + read, to + length);
        return RESULT.ioerrShortRead;
      },
      xWrite: (address, from, length, offset) => {
        at(address).write(from, length, offset);
        return RESULT.ok;
      },
      xTruncate: (address, size) => {
        at(address).truncate(size);
        return RESULT.ok;
      },
      xSync: (address) => {
        at(address).sync();
        return RESULT.ok;
      },
      xFileSize: (address, result) => {
        heap.setInt64(result, at(address).size());
        return RESULT.ok;
      },
      xLock: (address, level) => (at(address).lock(level) ? RESULT.ok : RESULT.busy),
      xUnlock: (address, level) => {
        at(address).unlock(level);
        return RESULT.ok;
      },
      // When SQLite finds a rollback journal file, it calls this method to ask whether a writer is
      // still using the journal. This implementation always answers no.
      xCheckReservedLock: (_address, result) => {
        heap.int32[result >> 2] = 0;
        return RESULT.ok;
      },
      xFileControl: (address, operation, argument) => {
        if (operation === CONTROL_PRAGMA) return this.#onPragma(at(address), argument);
        if (operation === CONTROL_SYNC)
          return at(address).written?.() === false ? RESULT.ioerr : RESULT.ok;
        if (operation !== CONTROL_COMMIT_PHASETWO) return RESULT.notfound;
        at(address).committed();
        return RESULT.ok;
      },
      xSectorSize: () => SECTOR_BYTES,
      xDeviceCharacteristics: () => DEVICE_CHARACTERISTICS,
    };
  }

  /**
   * Lets `file` reject or answer a PRAGMA. `argument` points to an array of three string pointers:
   * the error message or answer (an output), the PRAGMA's name, and its value or null.
   */
  #onPragma(file: VirtualFile, argument: number): number {
    const { heap } = this.#instance;
    const nameAt = heap.word(argument + 4);
    if (nameAt === this.#hint) return RESULT.notfound;
    const reply = file.pragma(heap.cString(nameAt), heap.cStringOrNull(heap.word(argument + 8)));
    if (reply === null) return RESULT.notfound;
    const isRefused = typeof reply === 'string';
    const text = this.#sqliteText(isRefused ? reply : reply.answer);
    heap.int32[argument >> 2] = text;
    return isRefused ? RESULT.error : RESULT.ok;
  }

  /** Allocates a C string that SQLite will free. Returns 0 (a null pointer) if out of memory. */
  #sqliteText(text: string): number {
    const bytes = Buffer.from(`${text}\0`);
    const address = this.#instance.c.sqlite3_malloc(bytes.length);
    if (address !== 0) this.#instance.heap.bytes.set(bytes, address);
    return address;
  }
}
