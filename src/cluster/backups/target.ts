import type { Readable } from 'node:stream';

/** A store of named backup objects. Methods reject with the error of the underlying storage. */
export interface Target {
  /** The bucket URL or the directory path, for use in messages. */
  readonly place: string;
  /** Opens an object; null if it is missing. The caller must read or destroy the stream. */
  get(name: string, signal: AbortSignal): Promise<Readable | null>;
  has(name: string, signal: AbortSignal): Promise<boolean>;
  /** Lists the objects that belong to the backup `name`, with or without a timestamp. */
  versions(name: string, signal: AbortSignal): Promise<string[]>;
  /** Stores a file as an object, atomically replacing any previous version. */
  put(name: string, file: string, signal: AbortSignal): Promise<void>;
  /** Removes the partial data that interrupted `put` calls left behind for the backup `name`. */
  clean(name: string, signal: AbortSignal): Promise<void>;
}
