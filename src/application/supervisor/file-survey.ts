/**
 * Finds the nodes that have a file. The catalog notes which SQLite files each node had when it was
 * last asked, so a node that is down is needed only for those.
 */

import { dirname, isAbsolute } from 'node:path';

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { isOutcomeUnknown, isWorthRetry } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { Peers } from '../../cluster/control/peers.ts';
import type { Placeholder } from '../../cluster/databases/placeholder.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { LocalFiles } from './local-files.ts';

/** What a node has at a path. */
export interface FileFinding {
  readonly node: NodeId;
  /** Both are null unless it has a SQLite file. */
  readonly stamp: string | null;
  readonly hash: string | null;
  /** The paths of all SQLite files in the same folder, or null if they are too many. */
  readonly neighbors: readonly string[] | null;
  readonly placeholder: Placeholder | null;
  readonly inventory?: readonly string[] | null;
}

/** What a node does with its own file when another asks. */
export interface FileDuties {
  load(path: string, database: string): Promise<void>;
  setAside(path: string): Promise<void>;
}

/** Only a `find` without a `step` reads the file for its hash. */
type Question =
  | { readonly kind: 'find'; readonly path: string; readonly step?: 'look' | 'list' | 'set aside' }
  | { readonly kind: 'load'; readonly path: string; readonly database: string };

/** Reading a large file takes long. A node that dies ends the wait at once. */
const READ_MS = 21_600_000;

/** The time for an answer that reads no file, and for one of a node that gave none last time. */
const LOOK_MS = { usual: 3000, silent: 250 } as const;

/** The folder under which a node's inventory is noted. No path has it. */
const EVERYWHERE = '';

/** The SQLite files that each node has had in a folder. */
const FOLDERS = `CREATE TABLE IF NOT EXISTS application_folders (
  folder TEXT, node TEXT, files TEXT, PRIMARY KEY (folder, node)
) STRICT`;

/** Asks the other nodes about the application's files, and answers them. */
export class FileSurvey {
  readonly #parts: Parts;
  readonly #local: LocalFiles | null;
  readonly #duties: FileDuties;
  readonly #peers: Peers<Question>;
  readonly #silent = new Set<NodeId>();

  /** `local` is null on a node that runs no application. */
  constructor(parts: Parts, local: LocalFiles | null, duties: FileDuties) {
    this.#parts = parts;
    this.#local = local;
    this.#duties = duties;
    this.#peers = new Peers(parts.node, TOPIC.applicationFiles, async (question) =>
      encodeText(JSON.stringify(await this.#answer(question))),
    );
  }

  /** Notes the inventory of each node that has none and answers. */
  async takeInventories(): Promise<void> {
    const sql = 'SELECT node, folder FROM application_folders WHERE folder = ?';
    const noted = await this.#parts.table.readPairs(sql, EVERYWHERE);
    const question = { kind: 'find', path: '.quorlite-inventory', step: 'list' } as const;
    const take = async (node: NodeId): Promise<void> => {
      const { inventory } = (await this.#askBriefly(node, question)) ?? {};
      if (inventory !== undefined) await this.#note([listing(EVERYWHERE, node, inventory)]);
    };
    await Promise.all(this.#nodes.filter((node) => !noted.has(node)).map(take));
  }

  /** Returns what the nodes have at `path`, and which of them do not answer. */
  async find(path: string): Promise<{ findings: FileFinding[]; absent: NodeId[] }> {
    const nodes = this.#nodes;
    const ask = async (node: NodeId): Promise<FileFinding[]> => {
      const isOwner = (await this.had(node, path)) === true;
      const found = await this.#askBriefly(node, { kind: 'find', path, step: 'look' }, isOwner);
      if (found === null) return [];
      return [
        found.stamp !== null ? await this.#ask(node, { kind: 'find', path }, READ_MS) : found,
      ];
    };
    const findings = (await Promise.all(nodes.map(ask))).flat();
    await this.#note(findings.map((one) => listing(dirname(path), one.node, one.neighbors)));
    return { findings, absent: nodes.filter((id) => !findings.some(({ node }) => node === id)) };
  }

  /** Whether `node` had a SQLite file at `path` when it was last asked. Null if it never was. */
  async had(node: NodeId, path: string): Promise<boolean | null> {
    return (await this.#lists(node, dirname(path), path)) ?? (await this.brought(node, path));
  }

  /** The same for the time at which the node began to run the application. */
  async brought(node: NodeId, path: string): Promise<boolean | null> {
    return isAbsolute(path) ? null : await this.#lists(node, EVERYWHERE, path);
  }

  /** Makes `node` load its file, unless the database has content. */
  async load(node: NodeId, path: string, database: string): Promise<void> {
    await this.#ask(node, { kind: 'load', path, database }, READ_MS);
  }

  /** Makes `node` set its file aside. One that does not answer does so at its next start. */
  async setAside(node: NodeId, path: string): Promise<void> {
    await this.#askBriefly(node, { kind: 'find', path, step: 'set aside' });
  }

  get #nodes(): NodeId[] {
    return [this.#parts.node.id, ...this.#peers.others].toSorted();
  }

  async #lists(node: NodeId, folder: string, path: string): Promise<boolean | null> {
    const sql = `SELECT ? IN (SELECT value FROM json_each(files)) AS has FROM application_folders
      WHERE folder = ? AND node = ? AND files IS NOT NULL`;
    const [row] = await this.#parts.table.select(sql, path, folder, node);
    return row === undefined ? null : row['has'] === 1;
  }

  async #note(changes: readonly Change[]): Promise<void> {
    await this.#parts.table.change([[FOLDERS], ...changes], STEP_MS);
  }

  /** Returns null if the node does not answer. One that `isNeeded` gets more time. */
  async #askBriefly(
    node: NodeId,
    question: Question,
    isNeeded = false,
  ): Promise<FileFinding | null> {
    const timeoutMs = this.#silent.has(node) ? LOOK_MS.silent : LOOK_MS.usual;
    try {
      const found = await this.#ask(node, question, isNeeded ? STEP_MS : timeoutMs);
      this.#silent.delete(node);
      return found;
    } catch (error) {
      if (!isWorthRetry(error, 'soon') && !isOutcomeUnknown(error)) throw error;
      this.#silent.add(node);
      return null;
    }
  }

  async #ask(node: NodeId, question: Question, timeoutMs: number): Promise<FileFinding> {
    if (node === this.#parts.node.id) return { ...(await this.#answer(question)), node };
    const answer = await this.#peers.ask(node, question, { timeoutMs });
    return { ...(JSON.parse(decodeText(answer)) as FileFinding), node };
  }

  async #answer(question: Question): Promise<Omit<FileFinding, 'node'>> {
    const local = this.#local;
    const { path } = question;
    const nothing = { stamp: null, hash: null, neighbors: [], placeholder: null };
    if (question.kind === 'load') {
      if (local === null) throw new QuorliteError('unavailable', 'this node has no files');
      await this.#duties.load(path, question.database);
      return nothing;
    }
    if (question.step === 'list')
      return { ...nothing, inventory: local === null ? [] : await local.inventory() };
    if (local === null || local.isExcluded(path)) return nothing;
    if (question.step === 'set aside') await this.#duties.setAside(path);
    const entry = await local.entryAt(path);
    if (entry.kind === 'other') throw notSqlite(`${path} on node ${this.#parts.node.id}`);
    const isSqlite = entry.kind === 'sqlite';
    return {
      stamp: isSqlite ? entry.stamp : null,
      hash: isSqlite && question.step === undefined ? await local.hashOf(path) : null,
      neighbors: await local.filesIn(dirname(path)),
      placeholder: entry.kind === 'placeholder' ? entry : null,
    };
  }
}

/** Returns the error for a file of another kind. */
export function notSqlite(file: string): QuorliteError {
  return new QuorliteError('invalid-request', `${file} is not a SQLite database`);
}

function listing(folder: string, node: NodeId, files: readonly string[] | null): Change {
  const sql = 'REPLACE INTO application_folders VALUES (?, ?, ?)';
  return [sql, folder, node, files && JSON.stringify(files)];
}
