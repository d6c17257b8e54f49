import type { ProblemDefinition } from '../definition.ts';

const UNPROTECTED = { check: 'files', page: 'runbook/QuorliteFileUnprotected.md' } as const;

const WITH_MOUNT = {
  by: 'cause',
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
  | 'file-unprotected'
  | 'file-unreadable'
  | 'mount-local'
  | 'volume-hidden';

/** The problems of an application's files, in its volumes and beside them. */
export const FILE_PROBLEMS: Readonly<Record<FileKind, ProblemDefinition>> = {
  'commit-refused': {
    level: 'error',
    check: 'volume',
    title: 'A commit has failed with an I/O error, because no recovery would find it in its WAL',
    remedy: 'Restart the application, and check that nothing but SQLite writes to the WAL',
    ends: WITH_MOUNT,
  },
  'commit-unsynced': {
    level: 'warning',
    check: 'volume',
    title:
      'A SQLite file has neither a journal nor syncs, so its commits return before a majority ' +
      'has them',
    remedy: 'Set PRAGMA synchronous = NORMAL, or use a journal or a WAL',
    ends: { by: 'quiet', afterMs: 600_000 },
    page: 'file-system.md',
  },
  'commit-without-checksums': {
    level: 'warning',
    check: 'volume',
    title:
      "The application's SQLite has written a commit without checksums. It is replicated, but " +
      'SQLite itself loses it if the process crashes before a checkpoint',
    remedy: 'Use SQLite 3.50.2 or later',
    ends: WITH_MOUNT,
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
    ends: WITH_MOUNT,
  },
  'mount-local': {
    ...UNPROTECTED,
    level: 'warning',
    title: 'A container has data outside its volumes, which stays on this machine in a failover',
    remedy: 'Move its files into a replicated volume, and mount that here',
    ends: WITH_OTHER_MOUNT,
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
