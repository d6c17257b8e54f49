/**
 * Makes the database of one node, the *source*, the database `main` of the cluster. The others get
 * it as a snapshot, because the files of release 0.1 are not byte for byte equal between nodes.
 *
 * Each node records in the catalog where its old log ends. That log can no longer change. A node
 * may be the source if it would win a Raft election among those logs: it then has every committed
 * entry (Raft §5.4.1). The first such node to claim it in the catalog is the source, for ever.
 */

import { DirectoryLock } from '../../base/disk/lock.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Value } from '../../base/pure/value.ts';
import { SYSTEM_CLOCK, SystemClock } from '../../base/system/system.ts';
import { retry } from '../../base/system/waiting.ts';
import type { NodeDatabases } from '../../cluster/databases/databases.ts';
import type { DatabaseNode } from '../../cluster/local/database-node.ts';
import type { NodeOptions } from '../../cluster/local/node-options.ts';
import { importFile, newMark } from '../../database/state/import.ts';
import { foundersIn } from '../../replication/host/membership/founding.ts';
import { FIRST_GROUP } from '../../replication/host/node-ports.ts';
import { isUpToDate } from '../../replication/raft/election.ts';
import type { Position } from '../../replication/raft/entry.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';
import { convert, type Identification, isAlone, type Plan } from './convert.ts';
import { readJson, removeFolder } from './files.ts';
import { CANDIDATE, KEPT, PLAN, WORK } from './paths.ts';
import { replay } from './replay/replay.ts';
import { refuseWhileMajorityRuns } from './running-nodes.ts';

/** The parts of a running node that the upgrade uses. */
export interface UpgradeParts {
  readonly node: DatabaseNode;
  readonly catalog: {
    /** Reads the first two columns of the local catalog. The map is empty without the table. */
    readPairs(sql: string): Promise<ReadonlyMap<string, string>>;
    /** Executes statements in one transaction of the catalog. */
    change(changes: (readonly [string, ...Value[]])[], timeoutMs: number): Promise<unknown>;
  };
  readonly databases: Pick<NodeDatabases, 'readiness'>;
  /** Starts the node's databases, and resolves when `main` accepts requests. */
  readonly enter: () => Promise<void>;
  /** Aborted when the node stops. */
  readonly signal: AbortSignal;
}

/**
 * For each node's incarnation, the table has the end of its old log as JSON, or `null` if that log
 * was damaged. The key `SOURCE` has the incarnation of the source.
 */
const CREATE = 'CREATE TABLE IF NOT EXISTS upgrade (key TEXT PRIMARY KEY, value TEXT) STRICT';
const SOURCE = 'source';
const PROBE_MS = 2000;
const WRITE_MS = 5000;
const RETRY_MS = 50;
const REMIND_MS = 10_000;

const disk = new NodeDisk();

/** Converts the data directory, or finishes that. Returns null if the upgrade is complete. */
export async function begin({
  directory: path,
  logger,
}: Pick<NodeOptions, 'directory' | 'logger'>): Promise<Upgrade | null> {
  const lock = DirectoryLock.acquire(`${path}/lock`);
  try {
    logger.warn?.('Upgrading the data directory from release 0.1', { directory: path });
    await convert({
      disk,
      clock: new SystemClock(),
      path,
      replay,
      check: (config, self) => refuseWhileMajorityRuns(config, self, PROBE_MS),
    });
    if (!disk.exists(`${path}/${WORK}/${PLAN}`)) {
      removeFolder(disk, `${path}/${WORK}`);
      return null;
    }
    const plan = readJson<Plan>(disk, `${path}/${WORK}/${PLAN}`);
    const { clusterId, nodeId } = readJson<Identification>(disk, `${path}/quorlite.json`);
    if (plan.cluster === null || plan.cluster === clusterId) {
      return new Upgrade({ path, plan, logger, isAlone: isAlone(plan.config, nodeId) });
    }
    const text = `quorlite recover ran before the upgrade was complete. The data is in ${KEPT}`;
    throw new QuorliteError('wrong-cluster', `${text}; see quorlite help upgrade-notes.md`);
  } catch (cause) {
    const { code, message } = QuorliteError.from(cause, 'corrupt');
    throw new QuorliteError(code, `Cannot upgrade ${path} from release 0.1: ${message}`, { cause });
  } finally {
    lock.close();
  }
}

/** The part of the upgrade that needs a majority of the nodes. It can be repeated after a crash. */
export class Upgrade {
  /** Whether the upgrade needs no other node. */
  readonly isAlone: boolean;
  readonly #path: string;
  readonly #plan: Plan;
  readonly #logger: Logger;

  constructor(options: { path: string; plan: Plan; logger: Logger; isAlone: boolean }) {
    this.isAlone = options.isAlone;
    this.#path = options.path;
    this.#plan = options.plan;
    this.#logger = options.logger;
  }

  /** Resolves when this node has the database, or has stopped. Never rejects. */
  async finish(parts: UpgradeParts): Promise<void> {
    const { database } = this.#plan;
    if (database.kind !== 'done') {
      const { reason } = database;
      this.#logger.warn?.('This node needs the database of another node', { reason });
    }
    if (!(await this.#retry(parts, () => this.#agree(parts)))) return;
    // Until the snapshot has arrived, a read of local data would find an empty database.
    parts.databases.readiness.holdUntil(
      ({ group, appliedIndex }) => group !== FIRST_GROUP || appliedIndex > 0,
    );
    let isEntered = false;
    void parts.enter().then(() => (isEntered = true));
    const isDone = await this.#retry(parts, () => {
      if (!isEntered) throw new Error('the source node has not sent the database yet');
      removeFolder(disk, `${this.#path}/${WORK}`);
    });
    const oldFiles = `${this.#path}/${KEPT}`;
    if (isDone) this.#logger.warn?.('The upgrade from release 0.1 is complete', { oldFiles });
  }

  /** Repeats `attempt` until it does not throw. Returns false if the node stops first. */
  async #retry({ signal }: UpgradeParts, attempt: () => Promise<void> | void): Promise<boolean> {
    let remindAt = SYSTEM_CLOCK.now() + REMIND_MS;
    const when = (error: unknown): boolean => {
      if (SYSTEM_CLOCK.now() < remindAt) return true;
      remindAt = SYSTEM_CLOCK.now() + REMIND_MS;
      const text = 'The upgrade from release 0.1 is waiting. Start all nodes with this release';
      this.#logger.warn?.(text, { reason: messageOf(error) });
      return true;
    };
    const pauses = { pauseMs: RETRY_MS, pauseMsMax: RETRY_MS };
    const retrying = { ...pauses, clock: SYSTEM_CLOCK, deadline: Infinity, when, signal };
    // Only the signal makes a failure final.
    if (!signal.aborted) await retry(retrying, attempt).catch(() => {});
    return !signal.aborted;
  }

  /** Takes the next steps. Throws until there is a source, or this node has nothing to offer. */
  async #agree(parts: UpgradeParts): Promise<void> {
    const { node, catalog } = parts;
    const { last, database } = this.#plan;
    const known = await catalog.readPairs('SELECT key, value FROM upgrade');
    const put = (key: string, value: string): Promise<unknown> =>
      catalog.change(
        [[CREATE], ['INSERT OR IGNORE INTO upgrade VALUES (?, ?)', key, value]],
        WRITE_MS,
      );
    if (!known.has(SOURCE)) {
      if (!known.has(node.incarnation)) await put(node.incarnation, JSON.stringify(last));
      // A node without a log may be part of a new cluster, which never has a source.
      if (last?.index === 0) return;
      const mayFound = foundersIn(node.host.config).some(
        ({ incarnation }) => incarnation === node.incarnation,
      );
      if (mayFound && database.kind === 'done' && wouldWin(this.#plan, known)) {
        await put(SOURCE, node.incarnation);
      }
      throw new Error('no running node is known to have all acknowledged writes');
    }
    const candidate = `${this.#path}/${WORK}/${CANDIDATE}`;
    const { disk, clock } = node.uploads;
    const isSource = known.get(SOURCE) === node.incarnation;
    if (isSource && database.kind === 'done' && last !== null && !node.had(FIRST_GROUP)) {
      // The log continues after the old one, so the indexes that clients see keep increasing.
      const state = { index: last.index, settings: database.settings };
      await node.host.found(FIRST_GROUP, async (to) => {
        const mark = newMark(clock, state);
        await importFile({ disk, clock, from: candidate, to, mark, isTemporary: false });
        return state.index;
      });
    }
    if (disk.exists(candidate)) disk.remove(candidate);
  }
}

/** Whether a majority has logs that are no newer than this node's. `known` is the catalog table. */
export function wouldWin(
  { config, last }: Pick<Plan, 'config' | 'last'>,
  known: ReadonlyMap<string, string>,
): boolean {
  return hasQuorum(config, (id) => {
    const incarnation = config.members.find((member) => member.id === id)?.incarnation ?? '';
    const theirs = JSON.parse(known.get(incarnation) ?? 'null') as Position | null;
    return last !== null && theirs !== null && isUpToDate(last, theirs);
  });
}
