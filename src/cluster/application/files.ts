/**
 * Moves an application's SQLite files into the cluster. A file is loaded once, when the application
 * first opens its path on any node. An empty database is made only if no node has the file. Later,
 * a node may have only the very file that was loaded, or none. docs/internals/formats.md has the
 * tables.
 */

import { dirname } from 'node:path';

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { isWorthRetry } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { retry } from '../../base/system/waiting.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { ClusterParts } from '../catalog/cluster-parts.ts';
import { MAIN } from '../catalog/names.ts';
import { STEP_MS } from '../catalog/parts.ts';
import type { DatabaseRegistry } from '../catalog/registry.ts';
import { Peers } from '../history/peers.ts';
import { type FileRecord, FileRecords, type Finding } from './file-records.ts';

/** The application's files on this machine. A path is relative if it is in its directory. */
export interface LocalFiles {
  /**
   * Returns a text that changes with the SQLite file at `path`. Returns null if it is missing,
   * empty or a marker. @throws {QuorliteError} `invalid-request` if it is another kind of file
   */
  stampOf(path: string): Promise<string | null>;
  /** Returns the paths of the SQLite files in `folder`, or null if they are too many. */
  filesIn(folder: string): Promise<readonly string[] | null>;
  read(path: string): AsyncIterable<Uint8Array>;
  hashOf(path: string): Promise<string>;
  exists(path: string): boolean;
  /** Leaves a text at `path` that says where the data is, unless a file is there. */
  mark(path: string, database: string): void;
}

/** A path that the application opens. */
export interface Opening {
  readonly path: string;
  readonly database: string;
  /** Whether the user has chosen the database for this path. */
  readonly isMapped: boolean;
  readonly mayCreate: boolean;
}

type FileParts = ClusterParts & { readonly databases: DatabaseRegistry };

type Question =
  | { readonly kind: 'find'; readonly path: string }
  | { readonly kind: 'load'; readonly path: string; readonly database: string };

/** Reading a large file takes long. A node that dies ends the wait at once. */
const READ_MS = 21_600_000;

/** How long a new database waits for a node that may have its file. */
const SURVEY_MS = 10_000;

const NO_FILES: Omit<Finding, 'node'> = { stamp: null, hash: null, neighbors: [] };

/** The files of the application, as one node knows and offers them. */
export class ApplicationFiles {
  readonly #parts: FileParts;
  readonly #local: LocalFiles | null;
  readonly #records: FileRecords;
  readonly #peers: Peers<Question>;
  /** The stamp with which each path was last accepted. */
  readonly #accepted = new Map<string, string | null>();
  /** The latest step for each database. Steps for one database run one after another. */
  readonly #steps = new Map<string, Promise<unknown>>();

  /** `local` is null on a node that runs no application. */
  constructor(parts: FileParts, local: LocalFiles | null) {
    this.#parts = parts;
    this.#local = local;
    this.#records = new FileRecords(parts.table);
    this.#peers = new Peers(parts.node, TOPIC.applicationFiles, async (question) =>
      encodeText(JSON.stringify(await this.#answer(question))),
    );
  }

  /**
   * Makes the database of a path exist. Returns true if the application has started without a file
   * that another node had, and so may believe that it has no data.
   *
   * @throws {QuorliteError} `configuration` if files differ; `unknown-database`; `unavailable`
   */
  async open(opening: Opening, local: LocalFiles): Promise<boolean> {
    const { path, database } = opening;
    const isKnown = this.#accepted.get(path) === (await local.stampOf(path));
    if (isKnown && local.exists(path) && this.#parts.agent.named.has(database)) return false;
    const { clock, logger } = this.#parts;
    if (isKnown && !local.exists(path))
      logger.warn?.('The application has removed its file. Its data stays', { path, database });
    const when = (error: unknown): boolean => isWorthRetry(error, 'soon');
    const pauses = { clock, when, deadline: clock.now() + SURVEY_MS, pauseMs: 20, pauseMsMax: 500 };
    return await this.#inTurn(`open ${database}`, () =>
      retry(pauses, () => this.#open(opening, local)),
    );
  }

  /**
   * Leaves a marker for each database that the application has used, so that it finds its files.
   *
   * @throws {QuorliteError} `configuration` if this node has a file that was not loaded
   */
  async prepare(local: LocalFiles): Promise<void> {
    const { agent, node } = this.#parts;
    const byDatabase = Map.groupBy(await this.#records.all(), ({ database }) => database);
    for (const [database, records] of byDatabase) {
      const record = records.find((one) => one.node === node.id) ?? records[0];
      if (record === undefined || !agent.named.has(database)) continue;
      await this.#accept({ database, path: record.path }, records, local);
    }
  }

  async #open(opening: Opening, local: LocalFiles): Promise<boolean> {
    const { agent, node } = this.#parts;
    const { path, database, isMapped } = opening;
    await agent.catchUp(STEP_MS);
    const before = await this.#records.of(database);
    const own = before.find((record) => record.node === node.id);
    if (own !== undefined && own.path !== path && !isMapped && local.exists(own.path))
      throw refusal(
        `${own.path} and ${path} would both be the database ${database}. ` +
          `Give one of them another: --file ${path}=NAME`,
      );
    const isFirst = await this.#records.isEmpty();
    const wasThere = local.exists(path);
    const isLoaded = (await this.#isEmpty(database)) && (await this.#moveIn(opening, before));
    const records = await this.#records.of(database);
    const hash = await this.#accept(opening, records, local);
    const stamp = this.#accepted.get(path) ?? null;
    const known = records.find((record) => record.node === node.id);
    if (known?.path !== path || (stamp !== null && known.stamp !== stamp))
      await this.#save([{ database, node: node.id, path, stamp, hash }]);
    return isLoaded && isFirst && !wasThere;
  }

  /** Checks this node's file against the one that was loaded, and returns the hash of that. */
  async #accept(
    { path, database }: Pick<Opening, 'path' | 'database'>,
    records: readonly FileRecord[],
    local: LocalFiles,
  ): Promise<string | null> {
    const { id } = this.#parts.node;
    const stamp = await local.stampOf(path);
    const loaded = records.find(({ hash }) => hash !== null);
    const isKnown =
      this.#accepted.get(path) === stamp ||
      records.some((record) => record.node === id && record.stamp === stamp);
    if (stamp === null) local.mark(path, database);
    else if (!isKnown && (await local.hashOf(path)) !== loaded?.hash) {
      const origin = loaded ? `from ${loaded.path} on node ${loaded.node}` : 'from elsewhere';
      throw refusal(
        `${path} on node ${id} is not in the database ${database}, whose content came ${origin}. ` +
          'Move the file away. To use its content instead, first run: ' +
          `quorlite load --db ${database} ${path}`,
      );
    }
    this.#accepted.set(path, stamp);
    return loaded?.hash ?? null;
  }

  async #isEmpty(name: string): Promise<boolean> {
    const held = this.#parts.agent.named.get(name)?.held;
    if (held === undefined) return true;
    return await held.use(async (database) => {
      await database.caughtUp(STEP_MS);
      return database.status().databaseBytes === 0;
    });
  }

  /** Loads the file from a node that has it, or creates the database. Returns whether it loaded. */
  async #moveIn(opening: Opening, before: readonly FileRecord[]): Promise<boolean> {
    const { agent, databases, node } = this.#parts;
    const { path, database, mayCreate } = opening;
    const exists = agent.named.has(database);
    // An empty database that the user has created says that no file is expected.
    const isWanted = exists && (database !== MAIN || before.length > 0);
    const findings = await this.#survey(opening, isWanted);
    const owners = findings.filter(({ hash }) => hash !== null);
    if (new Set(owners.map(({ hash }) => hash)).size > 1) {
      const files = owners.map((one) => `${path} on node ${one.node} (SHA-256 ${one.hash})`);
      throw refusal(`the nodes have different files: ${files.join(', ')}. Move all but one away`);
    }
    await this.#records.saveFolders(dirname(path), findings);
    const [owner] = owners;
    if (owner === undefined) {
      if (!exists && !mayCreate)
        throw new QuorliteError('unknown-database', `no node has the file ${path}`);
      if (!exists) await databases.create(database, STEP_MS, UNTENDED).catch(ignoreTaken);
      await agent.catchUp(STEP_MS);
      return false;
    }
    await this.#save(owners.map((one) => ({ ...one, database, path })));
    const question = { kind: 'load', path, database } as const;
    if (owner.node === node.id) await this.#answer(question);
    else await this.#peers.ask(owner.node, question, { timeoutMs: READ_MS });
    await agent.catchUp(STEP_MS);
    return true;
  }

  /** Asks all nodes for the file. One that is down must have said before that it lacks it. */
  async #survey({ path, database }: Opening, mayLack: boolean): Promise<readonly Finding[]> {
    const question = { kind: 'find', path } as const;
    const ask = async (node: NodeId): Promise<Finding[]> => {
      try {
        const answer = await this.#peers.ask(node, question, { timeoutMs: READ_MS });
        return [{ ...(JSON.parse(decodeText(answer)) as Finding), node }];
      } catch (error) {
        if (!isWorthRetry(error, 'soon')) throw error;
        if (mayLack || (await this.#records.lacks(node, path))) return [];
        throw new QuorliteError(
          'unavailable',
          `node ${node} may have the file ${path}, but does not answer. Start or remove that ` +
            `node, or begin with no data: quorlite database create ${database}`,
        );
      }
    };
    const own = { ...(await this.#find(path)), node: this.#parts.node.id };
    const others = await Promise.all(this.#peers.others.map(ask));
    return [own, ...others.flat()].toSorted((a, b) => (a.node < b.node ? -1 : 1));
  }

  async #answer(question: Question): Promise<unknown> {
    if (question.kind === 'find') return await this.#find(question.path);
    await this.#inTurn(`load ${question.database}`, () => this.#load(question));
    return null;
  }

  async #find(path: string): Promise<Omit<Finding, 'node'>> {
    if (this.#local === null) return NO_FILES;
    const stamp = await this.#local.stampOf(path);
    const hash = stamp === null ? null : await this.#local.hashOf(path);
    return { stamp, hash, neighbors: await this.#local.filesIn(dirname(path)) };
  }

  async #load({ path, database }: Pick<Opening, 'path' | 'database'>): Promise<void> {
    const { agent, databases, logger } = this.#parts;
    if (this.#local === null) throw new QuorliteError('unavailable', 'this node has no files');
    await agent.catchUp(STEP_MS);
    if (!(await this.#isEmpty(database))) return;
    const { warnings = [] } = await databases.load(database, this.#local.read(path), { copies: 0 });
    await databases.configure(database, UNTENDED, STEP_MS);
    for (const warning of warnings) logger.warn?.(warning, { path });
    logger.info?.('Loaded a file of the application. It is no longer used', { path, database });
  }

  async #save(records: readonly FileRecord[]): Promise<void> {
    await this.#records.save(records);
    await this.#parts.agent.catchUp(STEP_MS);
  }

  #inTurn<T>(key: string, step: () => Promise<T>): Promise<T> {
    const result = (this.#steps.get(key) ?? Promise.resolve()).then(step);
    const end = (): void => {
      if (this.#steps.get(key) === ended) this.#steps.delete(key);
    };
    const ended = result.then(end, end);
    this.#steps.set(key, ended);
    return result;
  }
}

/**
 * An application expects no other writer, so the cluster does not run `PRAGMA optimize`. It reads
 * the pages on its own node, whichever that is.
 */
const UNTENDED = { optimizeIntervalMs: 0, copies: 0 } as const;

function ignoreTaken(error: unknown): void {
  if (!(error instanceof QuorliteError) || error.code !== 'name-taken') throw error;
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use the application's file: ${reason}`);
}
