import { RESULT } from './errors.ts';
import { type FileSystem, OPEN } from './files.ts';
import type { Callback, Instance } from './instance.ts';
import { FILE_BYTES, OpenFiles } from './open-files.ts';

/** The environment that the VFS provides to SQLite: files, time and randomness. */
export interface Environment {
  readonly files: FileSystem;
  /** Milliseconds since 1970. */
  readonly clock: () => number;
  /** Fills `into` with random bytes, which seed SQLite's generator. */
  readonly random: (into: Uint8Array) => void;
}

/** C signatures of the methods of sqlite3_vfs; see https://www.sqlite.org/c3ref/vfs.html. */
const SIGNATURES = {
  xOpen: 'iiiii:i',
  xDelete: 'iii:i',
  xAccess: 'iiii:i',
  xFullPathname: 'iiii:i',
  xRandomness: 'iii:i',
  xSleep: 'ii:i',
  xCurrentTimeInt64: 'ii:i',
} as const;
/** The offset of each method pointer in `struct sqlite3_vfs`, in 32-bit words. */
const WORDS: Readonly<Record<keyof typeof SIGNATURES, number>> = {
  xOpen: 6,
  xDelete: 7,
  xAccess: 8,
  xFullPathname: 9,
  xRandomness: 14,
  xSleep: 15,
  xCurrentTimeInt64: 18,
};
const STRUCT_WORDS = 22;
const STRUCT_VERSION = 2;

const NAME_BYTES_MAX = 512;

/** Milliseconds from the start of Julian days (noon on 24 November 4714 BC) to 1970. */
const JULIAN_1970_MS = 210_866_760_000_000;

/**
 * Registers `environment` as SQLite's default VFS, and returns the table of open files. Call it
 * before SQLite generates any random number, because SQLite takes its seed from the default VFS.
 */
export function registerVfs(instance: Instance, environment: Environment): OpenFiles {
  const openFiles = new OpenFiles(instance);
  const methods = callbacks(instance, environment, openFiles);
  const pointers = instance.addCallbacks(SIGNATURES, methods, RESULT.ioerr);
  const name = instance.allocateText('quorlite');
  const address = instance.allocate(4 * STRUCT_WORDS);
  const words = new Int32Array(STRUCT_WORDS);
  words.set([STRUCT_VERSION, FILE_BYTES, NAME_BYTES_MAX, 0, name]);
  for (const method of Object.keys(WORDS) as (keyof typeof WORDS)[]) {
    words[WORDS[method]] = pointers[method];
  }
  instance.heap.int32.set(words, address >> 2);
  instance.c.sqlite3_vfs_register(address, 1);
  return openFiles;
}

function callbacks(
  instance: Instance,
  { files, clock, random }: Environment,
  openFiles: OpenFiles,
): Record<keyof typeof SIGNATURES, Callback> {
  const { heap } = instance;
  return {
    xOpen: (...parameters) => {
      const [, name = 0, file = 0, flags = 0, flagsUsed = 0] = parameters;
      // Clear the methods pointer, so that SQLite does not call xClose if opening fails.
      heap.int32[file >> 2] = 0;
      const used = files.needsLocks === true ? flagsOf(instance, { name, flags }) : flags;
      const opened = files.open(heap.cStringOrNull(name), heap, used);
      if (opened === null) return RESULT.cantopen;
      openFiles.open(file, opened);
      if (flagsUsed !== 0) heap.int32[flagsUsed >> 2] = used;
      return RESULT.ok;
    },
    xDelete: (_vfs, name) => {
      files.remove(heap.cString(name));
      return RESULT.ok;
    },
    xAccess: (_vfs, name, _flags, result) => {
      const exists = files.exists !== null && files.exists(heap.cString(name));
      heap.int32[result >> 2] = exists ? 1 : 0;
      return RESULT.ok;
    },
    xFullPathname: (_vfs, name, capacity, result) => {
      if (files.needsLocks === true) hideLockless(instance, name);
      const end = heap.bytes.indexOf(0, name) + 1;
      if (end - name > capacity) return RESULT.cantopen;
      heap.bytes.copyWithin(result, name, end);
      return RESULT.ok;
    },
    xRandomness: (_vfs, length, into) => {
      random(heap.bytes.subarray(into, into + length));
      return length;
    },
    xSleep: (_vfs, microseconds) => microseconds,
    xCurrentTimeInt64: (_vfs, result) => {
      heap.setInt64(result, Math.floor(clock()) + JULIAN_1970_MS);
      return RESULT.ok;
    },
  };
}

/**
 * Hides the URI parameters of the file `name` with which SQLite would take no locks. It knows them
 * only in lower case. This also reaches a URI that ATTACH computes.
 */
function hideLockless(instance: Instance, name: number): void {
  for (const key of ['nolock', 'immutable']) {
    const value = instance.withText(key, (at) => instance.c.sqlite3_uri_parameter(name, at));
    // A value follows its key, and the key's terminating zero.
    if (value !== 0) instance.heap.buffer.write(key.toUpperCase(), value - 1 - key.length);
  }
}

/** Returns `flags`, but read-only for a database whose `immutable` has been hidden. */
function flagsOf(
  instance: Instance,
  { name, flags }: { readonly name: number; readonly flags: number },
): number {
  if ((flags & OPEN.database) === 0) return flags;
  const isOn = instance.withText('IMMUTABLE', (at) => instance.c.sqlite3_uri_boolean(name, at, 0));
  return isOn === 0 ? flags : (flags & ~(OPEN.readWrite | OPEN.create)) | OPEN.readOnly;
}
