import type { ProblemDefinition } from '../definition.ts';

const UNPROTECTED = { check: 'files', page: 'change-the-set-up.md' } as const;

const WITH_MOUNT = {
  by: 'lapse',
  when: 'the volume is unmounted, as by a restart of the application',
} as const;

const WITH_OTHER_MOUNT = {
  by: 'cause',
  when: 'that mount is gone, or --accept-local names its path',
} as const;

type FileKind =
  | 'commit-refused'
  | 'commit-unsynced'
  | 'commit-without-checksums'
  | 'database-corrected'
  | 'file-undo-missing'
  | 'file-unprotected'
  | 'file-unreadable'
  | 'folder-uncovered'
  | 'mount-local'
  | 'move-in-incomplete'
  | 'move-in-late-writer'
  | 'orphan-dropped'
  | 'orphan-kept'
  | 'restored-file-damaged'
  | 'space-not-freed'
  | 'volume-hidden';

/** The problems of an application's files, in its volumes and beside them. */
export const FILE_PROBLEMS: Readonly<Record<FileKind, ProblemDefinition>> = {
  'commit-refused': {
    level: 'error',
    check: 'volume',
    title: 'A commit has failed with an I/O error, because no recovery would find it in its WAL',
    remedy: 'Restart the application, and check that nothing but SQLite writes to the WAL',
    ends: { ...WITH_MOUNT, whyNoLoss: 'The commit was not acknowledged' },
  },
  'commit-unsynced': {
    level: 'warning',
    check: 'volume',
    title:
      'A SQLite file has neither a journal nor syncs, so its commits return before a majority ' +
      'has them',
    remedy: 'Set PRAGMA synchronous = NORMAL, or use a journal or a WAL',
    ends: {
      by: 'quiet',
      afterMs: 600_000,
      whyNoLoss: 'The commits are replicated a moment later, and the application asked for no sync',
    },
    page: 'file-system.md',
  },
  'commit-without-checksums': {
    level: 'warning',
    check: 'volume',
    title:
      "The application's SQLite has written a commit without checksums. It is replicated, but " +
      'SQLite itself loses it if the process crashes before a checkpoint',
    remedy: 'Use SQLite 3.50.2 or later',
    ends: { ...WITH_MOUNT, whyNoLoss: 'The commit is replicated' },
  },
  'database-corrected': {
    level: 'error',
    check: 'volume',
    title:
      'A database differed from its file after a checkpoint, and was corrected. This is a bug ' +
      'in quorlite: please report it',
    remedy: 'Take a new backup, because earlier copies of this file can be wrong',
    ends: { by: 'dismissal' },
  },
  'file-undo-missing': {
    level: 'warning',
    check: 'history',
    title: 'The history cannot keep the earlier content of a replaced or deleted SQLite file',
    remedy: 'Free some disk space, or raise --history-size',
    ends: {
      by: 'quiet',
      afterMs: 86_400_000,
      whyNoLoss: 'The application itself has replaced or deleted the file',
    },
    page: 'volume-data.md',
  },
  'file-unprotected': {
    ...UNPROTECTED,
    level: 'warning',
    title: 'A file of the application is not protected',
    remedy: 'Move it into a volume, or declare that it may be lost',
    ends: { by: 'cause', when: 'the file is replicated, gone, or declared local' },
  },
  'file-unreadable': {
    ...UNPROTECTED,
    level: 'warning',
    title: 'The application cannot read a file of a volume',
    remedy: 'Restore the file, or delete it',
    ends: { ...WITH_MOUNT, whyNoLoss: 'The next read of the file reports it again' },
  },
  'folder-uncovered': {
    level: 'warning',
    check: 'volume',
    title: 'A folder may take writes while its volume is not mounted',
    remedy: 'Remove the cause, and restart the node',
    ends: { by: 'cause', when: 'the node no longer uses the folder' },
  },
  'mount-local': {
    ...UNPROTECTED,
    level: 'warning',
    title: 'A container has data outside its volumes, which stays on this machine in a failover',
    remedy: 'Move its files into a replicated volume, and mount that here',
    ends: WITH_OTHER_MOUNT,
  },
  'move-in-incomplete': {
    level: 'warning',
    check: 'volume',
    title: 'A volume lacks a part of the folder from which it was made',
    remedy: 'If you need that part, copy it into the volume. The log names the files',
    ends: { by: 'dismissal' },
    page: 'volume-data.md',
  },
  'move-in-late-writer': {
    level: 'error',
    check: 'volume',
    title: 'A program has used a folder after it was loaded. Its changes are only in the originals',
    remedy: 'Stop that program, and compare the originals with the volume',
    ends: { by: 'dismissal' },
    page: 'volume-data.md',
  },
  'orphan-dropped': {
    level: 'warning',
    check: 'volume',
    title: 'A database of a volume has no file, and is dropped. Its content is kept in a copy',
    remedy: 'Take what you need from the copy, and drop that',
    ends: { by: 'dismissal' },
  },
  'orphan-kept': {
    level: 'warning',
    check: 'volume',
    title: 'A database of a volume has no file',
    remedy: 'If you do not need it, drop it with --force',
    ends: {
      by: 'lapse',
      when: 'the database is dropped, or the volume is unmounted',
      whyNoLoss: 'The database is kept',
    },
  },
  'restored-file-damaged': {
    level: 'error',
    check: 'volume',
    title: 'A restored file is damaged, and reading it fails',
    remedy: 'Replace the file from another copy or an earlier time, or delete it',
    ends: { by: 'dismissal' },
    page: 'archive.md',
  },
  'space-not-freed': {
    level: 'warning',
    check: 'space',
    title: 'Cannot free the space of deleted files',
    remedy: "Check the disk, and the permissions in the node's data directory",
    ends: { by: 'quiet', afterMs: 600_000, whyNoLoss: 'The files were deleted on purpose' },
    page: 'disk-space.md',
    patienceMs: 10_000,
  },
  'volume-hidden': {
    ...UNPROTECTED,
    level: 'error',
    title: 'Another mount hides a part of a volume, and takes its writes',
    remedy:
      'Copy its files into the volume, and remove that mount. For the VOLUME of an image, mount ' +
      'a replicated volume at exactly this path',
    ends: WITH_OTHER_MOUNT,
  },
};
