import { QuorliteError } from '../../base/pure/errors.ts';

/**
 * The backup format, named as in rqlite: `binary` is a SQLite file in WAL mode, `delete` is a
 * SQLite file in DELETE journal mode, and `sql` is a SQL dump.
 */
export type BackupFormat = (typeof BACKUP_FORMATS)[number];

/** All backup formats. */
export const BACKUP_FORMATS = ['binary', 'delete', 'sql'] as const;

/** The content and format of a backup. */
export interface BackupContent {
  readonly format: BackupFormat;
  /** Whether to remove free space from the file. */
  readonly vacuum: boolean;
  /** Whether to compress the backup with gzip. */
  readonly compress: boolean;
  /** With format `sql`: the tables to dump, with their indexes and triggers. Empty means all. */
  readonly tables: readonly string[];
}

/** @throws {QuorliteError} `invalid-request` if the backup options conflict */
export function checkBackup({ format, vacuum, tables }: BackupContent): void {
  const isSql = format === 'sql';
  if (vacuum && isSql)
    throw refusal('invalid vacuum option: only a SQLite file can be vacuumed, not an SQL dump');
  if (tables.length > 0 && !isSql)
    throw refusal(
      `invalid tables: the backup format "${format}" always includes all ` +
        'tables; use the format "sql" to select tables',
    );
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', reason);
}
