import { Readable } from 'node:stream';

import { must } from '../../base/pure/assert.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { namesFor } from '../../cluster/catalog/file-names.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import type { DatabaseRegistry } from '../../cluster/local/registry.ts';
import { type FileRecord, FileRecords } from './file-records.ts';
import type { LocalFiles } from './local-files.ts';

/** The parts of a node that work on an application's files. */
export interface FileParts extends ClusterParts {
  readonly databases: DatabaseRegistry;
}

/**
 * An application expects no other writer, so the cluster does not run `PRAGMA optimize`. It reads
 * the pages on its own node, whichever that is.
 */
const UNTENDED = { optimizeIntervalMs: 0, copies: 0 } as const;

/** So many inherited records are saved in one transaction. */
const BATCH = 200;

/** Names, fills and drops the databases of an application's files. */
export class FileDatabases {
  readonly records: FileRecords;
  readonly #parts: FileParts;

  constructor(parts: FileParts) {
    this.#parts = parts;
    this.records = new FileRecords(parts.table);
  }

  get cluster(): ClusterId {
    return must(this.#parts.node.opened.storage.directory.cluster, () => 'The node has no cluster');
  }

  groupOf(name: string): GroupId | null {
    return this.#parts.agent.named.get(name)?.record.id ?? null;
  }

  /** Whether a database is missing, or has never been written. */
  async isEmpty(name: string): Promise<boolean> {
    const held = this.#parts.agent.named.get(name)?.held;
    if (held === undefined) return true;
    return await held.use(async (database) => {
      await database.caughtUp(STEP_MS);
      return database.status().databaseBytes === 0;
    });
  }

  /** Saves the records that release 0.4 or the archive has left. */
  async inherit(): Promise<void> {
    const found = await this.records.inherited();
    const all = found.map((record) => ({ ...record, cluster: record.cluster ?? this.cluster }));
    for (let at = 0; at < all.length; at += BATCH)
      await this.records.inherit(all.slice(at, at + BATCH));
  }

  /** Returns the name that a new path would get. Only its base name may be a database already. */
  async freeName(path: string, { names }: LocalFiles): Promise<string> {
    const mapped = names.get(path);
    if (mapped !== undefined) return mapped;
    const reserved = new Set(names.values());
    const [base] = namesFor(path);
    for (const name of namesFor(path)) {
      if (reserved.has(name) || (name !== base && this.groupOf(name) !== null)) continue;
      if ((await this.records.of(name)).length === 0) return name;
    }
    throw new Error(`The names for ${path} have ended`);
  }

  /** Returns the record of a path, which first gets a name if it has none or the wrong one. */
  async claim(path: string, local: LocalFiles): Promise<FileRecord> {
    const mapped = local.names.get(path);
    for (;;) {
      const known = await this.records.get(path);
      if (known !== null && known.database === (mapped ?? known.database)) return known;
      const database = await this.freeName(path, local);
      const [sharer] = await this.records.of(database);
      const cluster = known?.cluster ?? sharer?.cluster ?? this.cluster;
      const hash = sharer?.hash ?? null;
      const record = {
        path,
        database,
        cluster,
        hash,
        state: 'claimed',
        deletedGroup: null,
      } as const;
      if (mapped === undefined) await this.records.claim(record);
      else await this.records.assign(record, known?.database ?? null);
    }
  }

  /** Creates an empty database, unless one has the name. */
  async create(name: string): Promise<void> {
    if (this.groupOf(name) !== null) return;
    await this.#parts.databases.create(name, STEP_MS, UNTENDED).catch((error: unknown) => {
      if (!(error instanceof QuorliteError) || error.code !== 'name-taken') throw error;
    });
  }

  /** Creates or replaces a database with a file. */
  async load(name: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    const { databases, logger } = this.#parts;
    const { warnings = [] } = await databases.load(name, pieces, { copies: 0 });
    await databases.configure(name, UNTENDED, STEP_MS);
    for (const warning of warnings) logger.warn?.(warning, { database: name });
  }

  /** Replaces a database with one that has no tables. */
  clear(name: string): Promise<void> {
    return this.load(name, Readable.from([encodeText('PRAGMA user_version = 0;')]));
  }

  /** Yields a database as a SQLite file, with all acknowledged writes. */
  async *read(name: string): AsyncGenerator<Uint8Array> {
    const database = await this.#parts.databases.find(name);
    const content = { format: 'binary', vacuum: false, compress: false, tables: [] } as const;
    const { pieces } = await database.backup({
      content,
      level: 'linearizable',
      timeoutMs: STEP_MS,
    });
    yield* pieces;
  }

  /** Notes that the database of a path has its content, and returns the new record. */
  async markReady(record: FileRecord): Promise<FileRecord> {
    await this.records.markReady(record);
    await this.#parts.agent.catchUp(STEP_MS);
    return must(await this.records.get(record.path), () => `${record.path} has no record`);
  }

  /** Drops the database of a deleted file. `main` stays, until the file is created again. */
  async drop(record: FileRecord): Promise<void> {
    const { agent, databases, logger } = this.#parts;
    const { path, database } = record;
    const group = this.groupOf(database);
    await this.records.markDeleted(record, group);
    if (group === null || database === MAIN) return;
    for (const message of await databases.drop(database, STEP_MS))
      problemsOf(logger).raise({
        kind: 'file-undo-missing',
        subject: database,
        message,
        fields: { path },
      });
    await agent.catchUp(STEP_MS);
    logger.info?.('Dropped the database of a file that the application removed', {
      path,
      database,
    });
  }
}
