import { isError } from '../../base/pure/realms.ts';

/**
 * A bucket or a directory with named objects, for backups and for the archive. Its methods reject
 * with the error of the storage, and none of them blocks the calling thread.
 */
export interface ObjectStore {
  /** The URL of the bucket or the path of the directory, for messages. */
  readonly place: string;
  has(name: string): Promise<boolean>;
  /** Returns an object, or what it has of a range; null if it is missing. */
  get(name: string, range?: Range, onProgress?: OnProgress): Promise<Uint8Array | null>;
  /** The same for an object of any size. The caller must read the pieces, or end the iteration. */
  stream(name: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Stores an object, and atomically replaces one with this name. */
  put(name: string, content: Content): Promise<void>;
  /** Stores an object unless one has this name. Some services ignore that condition. */
  create(name: string, bytes: Uint8Array): Promise<Creation>;
  /** Yields the names in a folder such as `log/`, some at a time and in any order. */
  list(folder: string, after?: string, onSize?: OnObjectSize): AsyncIterable<readonly string[]>;
  /** Removes an object, if it exists. */
  remove(name: string): Promise<void>;
  /** Removes what interrupted calls of `put` have left of some objects in a folder. */
  clean(folder: string, isOwn: (name: string) => boolean): Promise<void>;
}

/** Gets the size of each object in a listing. */
export type OnObjectSize = (name: string, bytes: number) => void;

/** Called while a request waits, when more bytes have arrived from the store. */
export type OnProgress = () => void;

/** The result of `create`. With `unsupported`, the store has refused the condition. */
export type Creation = 'created' | 'exists' | 'unsupported';

/** A part of an object. */
export interface Range {
  readonly offset: number;
  readonly bytes: number;
}

/** The content of an object, which need not fit in memory. */
export interface Content {
  readonly bytes: number;
  read(range: Range): Promise<Uint8Array>;
}

/** Returns `bytes` as the content of an object. */
export function contentOf(all: Uint8Array): Content {
  return {
    bytes: all.length,
    read: ({ offset, bytes }) => Promise.resolve(all.subarray(offset, offset + bytes)),
  };
}

/** Cuts `content` into pieces of at most `pieceBytes`. There is always at least one. */
export function rangesOf({ bytes }: Content, pieceBytes: number): Range[] {
  return Array.from({ length: Math.max(1, Math.ceil(bytes / pieceBytes)) }, (_, at) => {
    const offset = at * pieceBytes;
    return { offset, bytes: Math.min(pieceBytes, bytes - offset) };
  });
}

/** Returns the folder of a name with its slash, or an empty text. */
export function folderOf(name: string): string {
  return name.slice(0, name.lastIndexOf('/') + 1);
}

/** Whether `error` says that an object exists, but is in a storage class that cannot be read. */
export function isInColdStorage(error: unknown): boolean {
  return isError(error) && 'code' in error && error.code === 'InvalidObjectState';
}

/** Whether `error` asks for fewer requests. It says nothing about the object. */
export function isThrottled(error: unknown): boolean {
  if (!isError(error)) return false;
  const isSlowDown = 'code' in error && error.code === 'SlowDown';
  return isSlowDown || ('status' in error && error.status === 429);
}
