import { decodeText } from '../../base/pure/bytes.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import { recordName } from './object-name.ts';

/** Metadata that is stored next to the backups and describes the newest one. */
export interface BackupRecord {
  /** The object name of the backup, which may include a timestamp. */
  readonly object: string;
  /** Identifies the database that was backed up, as `<cluster id>-<database id>`. */
  readonly source: string;
  /** The index of the last log entry included in the backup. */
  readonly index: number;
  /** The time of the backup, in ISO 8601 format. */
  readonly time: string;
}

/** Reads the metadata of the newest backup. Returns null if it or the backup itself is missing. */
export async function readRecord(
  store: Pick<ObjectStore, 'get' | 'has'>,
  name: string,
): Promise<BackupRecord | 'malformed' | null> {
  const stored = await store.get(recordName(name));
  if (stored === null) return null;
  const record = parseRecord(decodeText(stored));
  if (record === null) return 'malformed';
  // The backup may have been deleted since the record was written.
  return (await store.has(record.object)) ? record : null;
}

function parseRecord(json: string): BackupRecord | null {
  try {
    const record = JSON.parse(json) as Partial<BackupRecord> | null;
    return typeof record?.object === 'string' ? (record as BackupRecord) : null;
  } catch {
    return null;
  }
}
