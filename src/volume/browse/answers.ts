/** What the routes below `/volumes/NAME/` answer. The console loads this file too. */

/** A file at one moment. Paths and targets are spelled as in `spelling.ts`. */
export interface ListedFile {
  readonly path: string;
  /** `other` is a socket, a pipe or a device. */
  readonly kind: 'directory' | 'file' | 'sqlite' | 'link' | 'other';
  /** Null without content, or with a `problem`. */
  readonly bytes: number | null;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly modified: string;
  readonly target: string | null;
  /** Why the content of a SQLite file is not known, or null. */
  readonly problem: string | null;
}

/** A page of a directory. The listing of a file has that file, and its journal or WAL. */
export interface FileListing {
  readonly files: readonly ListedFile[];
  /** The `after` of the next page, or null at the end. */
  readonly next: string | null;
}

/** How a path differs from an earlier moment. `unknown` goes with a `problem` on one side. */
export interface FileChange {
  readonly path: string;
  readonly change: 'added' | 'deleted' | 'modified' | 'unknown';
  readonly before: ListedFile | null;
  readonly now: ListedFile | null;
}

/** A page of changes. Even an empty page can have a `next`. */
export interface FileChanges extends Pick<FileListing, 'next'> {
  readonly changes: readonly FileChange[];
}

/** The numbers of a volume's transactions in equal periods, from one node's history. */
export interface VolumeTimeline {
  /** The oldest moment that the node has, or null. */
  readonly historyFrom: string | null;
  readonly now: string;
  /** The start of the first period. */
  readonly start: string;
  readonly stepMs: number;
  /** The transactions of names, attributes and plain files. */
  readonly files: readonly number[];
  /** The commits to SQLite files. */
  readonly sqlite: readonly number[];
  /** The restores whose replaced state is still kept, newest first. */
  readonly restores: readonly {
    readonly time: string;
    /** The other volumes whose last restore this is. */
    readonly together: readonly string[];
  }[];
}

/** The most files or changes on a page. */
export const PAGE_FILES_MAX = 10_000;

/** Takes the listing of a file. Returns a warning if the file alone may lack commits, or null. */
export function companionWarning({ files: [file, ...others] }: FileListing): string | null {
  const needed = others.filter(({ bytes }) => bytes !== null && bytes > 0).map(({ path }) => path);
  if (file === undefined || needed.length === 0) return null;
  return `SQLite needs ${needed.join(' and ')} beside ${file.path}. Fetch that too`;
}
