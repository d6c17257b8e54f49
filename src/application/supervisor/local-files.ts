import type { ClusterId } from '../../base/pure/ids.ts';
import type { Placeholder } from '../../cluster/databases/placeholder.ts';

/** What is at a path. An empty file counts as missing. A stamp changes with the file's content. */
export type FileEntry =
  | { readonly kind: 'missing' | 'other' }
  | ({ readonly kind: 'placeholder' } & Placeholder)
  | { readonly kind: 'sqlite'; readonly stamp: string };

/** A placeholder that is to be written. */
export interface Marking {
  readonly database: string;
  readonly cluster: ClusterId;
  /** What it replaces. If something else is there by now, nothing is written. */
  readonly replaces: FileEntry;
  /** Whether a SQLite file is kept under another name. */
  readonly setsAside: boolean;
}

/** The application's files on this machine. A path is relative if it is in its directory. */
export interface LocalFiles {
  /** The databases that the user has chosen, by path. */
  readonly names: ReadonlyMap<string, string>;
  isExcluded(path: string, known?: 'has a database'): boolean;
  /** Returns the form of a path that the catalog has. */
  shorten(path: string): string;
  /** Returns the absolute path without symbolic links. */
  locate(path: string): string;
  entryAt(path: string): Promise<FileEntry>;
  /** Returns the paths in `folder` that may be SQLite files, or null if they are too many. */
  filesIn(folder: string): Promise<readonly string[] | null>;
  /** The same for the application's directory, with the folders under it. */
  inventory(): Promise<readonly string[] | null>;
  read(path: string): AsyncIterable<Uint8Array>;
  hashOf(path: string): Promise<string>;
  /** Replaces a file atomically and durably. */
  write(path: string, pieces: AsyncIterable<Uint8Array>): Promise<void>;
  mark(path: string, marking: Marking): void;
  /** Removes a placeholder. */
  unmark(path: string): void;
}
