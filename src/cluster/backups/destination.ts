/**
 * Writes automatic backups, and replaces only what the cluster can prove to be its own.
 *
 * - A record is the cluster's own if it names the cluster, or an ancestor that has not written
 *   since. A backup is its own if such a record has its fingerprint, or if the cluster was restored
 *   from it.
 * - If the name is used again, the record gets a fingerprint before the upload, so no failure
 *   leaves an unknown backup.
 * - A backup in cold storage cannot be read, so the name in the record is its only proof.
 * - Another drive or writer can appear at any time, so a check precedes each write.
 */

import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import {
  type Content,
  contentOf,
  folderOf,
  isInColdStorage,
  type ObjectStore,
  type Range,
} from '../objects/object-store.ts';
import type { Ancestry } from './ancestry.ts';
import { fingerprintOf, matchFingerprint } from './fingerprint.ts';
import { belongsTo, recordName } from './object-name.ts';
import { type BackupRecord, encodeRecord, loadRecord } from './record.ts';

/** A record keeps so many fingerprints, because the upload of an earlier leader can arrive late. */
const FINGERPRINTS_MAX = 8;

/** What automatic backups need of their bucket or directory. */
export type BackupStore = Pick<ObjectStore, 'place' | 'has' | 'get' | 'put' | 'clean'>;

/** The options of a `BackupDestination`. */
export interface DestinationOptions {
  readonly store: BackupStore;
  /** The name of the backups, without a timestamp. */
  readonly name: string;
  /** The id of the cluster that writes. */
  readonly cluster: string;
  readonly ancestry: () => Promise<Ancestry>;
  readonly logger: Logger;
}

/** What has the name of the next backup. One of 0.8, or in cold storage, shows no fingerprint. */
type Occupant =
  | { readonly kind: 'none' }
  | { readonly kind: 'without fingerprint' }
  | { readonly kind: 'known'; readonly fingerprint: string };

/** The backups of one database. All methods reject if they meet an object of somebody else. */
export class BackupDestination {
  readonly #options: DestinationOptions;
  readonly #store: BackupStore;
  /** The last backups that were begun here. The late record of an earlier leader lacks them. */
  #begun: readonly string[] = [];

  constructor(options: DestinationOptions) {
    this.#options = options;
    this.#store = options.store;
  }

  /** Returns the record of the newest backup; null unless that backup is still as it was stored. */
  async newest(): Promise<BackupRecord | null> {
    const record = await this.#ownRecord();
    if (record === null) return null;
    const { object, fingerprints } = record;
    if (fingerprints === undefined) return (await this.#store.has(object)) ? record : null;
    // The others show that an object is the cluster's own, but they belong to other backups.
    const newest = fingerprints.slice(0, 1);
    return (await this.#recognize(object, record, newest)) === null ? null : record;
  }

  /** Checks that a backup could be stored as `object` now. */
  async check(object: string): Promise<void> {
    await this.#occupantOf(object, await this.#ownRecord());
  }

  /** Stores a backup, and then its record. */
  async store(backup: BackupRecord, content: Content): Promise<void> {
    const { name, logger } = this.#options;
    const fingerprint = await fingerprintOf(content);
    const previous = await this.#ownRecord();
    const occupant = await this.#occupantOf(backup.object, previous);
    const present = occupant.kind === 'known' ? [occupant.fingerprint] : [];
    const earlier = previous?.fingerprints ?? [];
    // Until the upload has ended, a restore must find the previous backup.
    const { object, index, time } = previous ?? { ...backup, index: 0 };
    const announced = { object, source: backup.source, index, time, isUnfinished: true };
    const fingerprints = firstOf([...present, fingerprint, ...earlier]);
    const isProven = occupant.kind !== 'without fingerprint';
    // A name with a timestamp is not used again. B2 can swap two writes of the record in a second.
    if (backup.object === name)
      await this.#putRecord(isProven ? { ...announced, fingerprints } : announced);
    this.#begun = firstOf([fingerprint, ...present, ...this.#begun]);

    const isOwn = (one: string): boolean => belongsTo(name, one);
    await this.#store.clean(folderOf(name), isOwn).catch((error: unknown) => {
      logger.info?.('Cannot remove unfinished backup uploads', { reason: messageOf(error) });
    });
    await this.#store.put(backup.object, this.#checkedAtEnd(backup.object, content));
    // The next leader may have stored a backup meanwhile.
    const latest = (await this.#ownRecord())?.fingerprints ?? [];
    const all = firstOf([fingerprint, ...latest, ...fingerprints]);
    await this.#putRecord({ ...backup, fingerprints: all });
  }

  /** An upload can take long, and replaces the object only after its last piece. */
  #checkedAtEnd(object: string, content: Content): Content {
    const read = async (range: Range): Promise<Uint8Array> => {
      const piece = await content.read(range);
      if (range.offset + range.bytes === content.bytes) await this.check(object);
      return piece;
    };
    return { bytes: content.bytes, read };
  }

  #putRecord(record: BackupRecord): Promise<void> {
    const content = contentOf(encodeRecord(record));
    return this.#store.put(recordName(this.#options.name), content);
  }

  async #ownRecord(): Promise<BackupRecord | null> {
    const { name, cluster } = this.#options;
    const record = await loadRecord(this.#store, name);
    if (record === null) return null;
    if (record === 'malformed') throw refusal(`${recordName(name)} is malformed`, 'it');
    if (isWrittenBy(record, cluster) || (await this.#isInherited(record))) return record;
    const finding = `${record.object} is the backup of another cluster`;
    throw refusal(finding, `it and ${recordName(name)}`);
  }

  async #isInherited(record: BackupRecord): Promise<boolean> {
    const { clusters, backup } = await this.#options.ancestry();
    const writtenMs = Date.parse(record.time);
    if (clusters.some(({ cluster, atMs }) => isWrittenBy(record, cluster) && writtenMs <= atMs))
      return true;
    if (backup === null) return false;
    // A restore can also take an earlier backup, by a name with a timestamp.
    const isOfSeries = belongsTo(this.#options.name, backup.object) && writtenMs <= backup.atMs;
    const object = isOfSeries ? backup.object : record.object;
    return (await matchFingerprint(this.#store, object, [backup.fingerprint])) !== null;
  }

  async #occupantOf(object: string, record: BackupRecord | null): Promise<Occupant> {
    const own = new Set([...(record?.fingerprints ?? []), ...this.#begun]);
    const recognized = await this.#recognize(object, record, [...own]);
    if (recognized !== null) return recognized;
    if (!(await this.#store.has(object))) return { kind: 'none' };
    if (record?.object === object && record.fingerprints === undefined)
      return { kind: 'without fingerprint' };
    const { backup } = await this.#options.ancestry();
    const restored = backup && (await matchFingerprint(this.#store, object, [backup.fingerprint]));
    if (restored !== null) return { kind: 'known', fingerprint: restored };
    throw refusal(`${object} exists, and is no backup of this cluster`, 'it');
  }

  /** Returns null unless `object` has one of `fingerprints`, or is the cold backup of `record`. */
  async #recognize(
    object: string,
    record: BackupRecord | null,
    fingerprints: readonly string[],
  ): Promise<Occupant | null> {
    try {
      const fingerprint = await matchFingerprint(this.#store, object, fingerprints);
      return fingerprint === null ? null : { kind: 'known', fingerprint };
    } catch (error) {
      if (!isInColdStorage(error) || record?.object !== object) throw error;
      return { kind: 'without fingerprint' };
    }
  }
}

function isWrittenBy({ source }: BackupRecord, cluster: string): boolean {
  return source.startsWith(`${cluster}-`);
}

function firstOf(fingerprints: readonly string[]): string[] {
  return [...new Set(fingerprints)].slice(0, FINGERPRINTS_MAX);
}

function refusal(finding: string, objects: string): Error {
  const remedy = `Move ${objects} away, or give this cluster a destination of its own`;
  return new Error(`${finding}, so it is not replaced. ${remedy}`);
}
