/** A program whose SQLite file is short-lived. A restore must revive it, and an archive lags it. */

import { constants } from 'node:fs';

import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';

/**
 * Replaces `job.db` with a new file, between two notes in `job.log`. Without those, a folder
 * that lacks the database would look like a moment at which its file was still empty.
 */
export function runJob(recording: Recording): string {
  note(recording, 'begun');
  for (const path of ['job.db', 'job.db-journal'])
    if (recording.folder.names.has(path)) recording.add({ kind: 'remove', path });
  recording.withSqlite((open) => {
    const connection = open('job.db');
    connection.exec(`PRAGMA page_size = 4096; ${TABLE}; ${insertOf({ rows: 1, bytes: 100 })}`);
    connection.close();
  });
  note(recording, 'done');
  return 'job';
}

function note(recording: Recording, text: string): void {
  const { names, inodes } = recording.folder;
  const id = names.get('job.log');
  const existing = id === undefined ? undefined : inodes[id];
  // Another program may have given the name to a directory, which no kernel opens for writing.
  if (existing !== undefined && (existing.mode & constants.S_IFMT) !== constants.S_IFREG) return;
  const handle = recording.open('job.log');
  recording.write(handle, inodeAt(recording.folder, handle).content.size, Buffer.from(text));
  recording.add({ kind: 'close', handle });
  recording.promise();
}
