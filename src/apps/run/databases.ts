import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { ApplicationFiles } from '../../cluster/application/files.ts';
import type { Term } from '../../cluster/application/term.ts';
import type { DriverDatabases } from '../../server/driver/client.ts';
import type { DiskFiles } from './local-files.ts';

/** Where the databases of a copy come from. */
export interface DatabaseSources {
  readonly files: ApplicationFiles;
  readonly local: DiskFiles;
  /** The databases that the user has chosen, by path in the form of `DiskFiles.shorten`. */
  readonly names: ReadonlyMap<string, string>;
}

/** A database's name has at most 64 characters. A longer one ends with a part of its hash. */
const NAME = { lengthMax: 64, hashDigits: 8 } as const;

/**
 * Gives a copy its databases by their paths. `onMisled` is called if the copy has started without a
 * file that another node had. The file opens when it resolves.
 */
export function databasesOf(
  { files, local, names }: DatabaseSources,
  term: Term,
  onMisled: () => Promise<void>,
): DriverDatabases {
  return {
    connect: (name, onOutdated) => term.connect(name, onOutdated),
    find: async (absolute, mayCreate) => {
      if (!fs.existsSync(path.dirname(absolute)))
        throw new QuorliteError('invalid-request', `the directory of ${absolute} does not exist`);
      const file = local.shorten(absolute);
      const database = names.get(file) ?? nameOf(file);
      const opening = { path: file, database, isMapped: names.has(file), mayCreate };
      if (await files.open(opening, local)) await onMisled();
      return database;
    },
  };
}

/** Returns the database for a file: its base name, without the usual extensions of SQLite. */
export function nameOf(file: string): string {
  const base = path.basename(file).replace(/(?<=.)\.(?:db3?|sqlite3?)$/i, '');
  const name = base.normalize('NFC').replaceAll(/^[.-]|[^\p{L}\p{N}_.-]/gu, '_');
  if (name.length <= NAME.lengthMax) return name;
  const hash = createHash('sha256').update(base).digest('hex').slice(0, NAME.hashDigits);
  const start = name.slice(0, NAME.lengthMax - NAME.hashDigits - 1).replace(/\p{Cs}$/u, '');
  return `${start}-${hash}`;
}
