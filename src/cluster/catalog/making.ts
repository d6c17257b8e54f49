import type { Caller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { DatabaseGate } from '../../database/requests/database-gate.ts';
import type { WriteCopy } from '../../replication/host/groups/found-on-copy.ts';
import { ask, type Change } from './ask.ts';
import type { DatabaseNode } from './database-node.ts';
import type { Followed, FollowedDatabases } from './followed.ts';
import { type CatalogTable, FORKED_SETTINGS, SETTINGS } from './records.ts';

/** Timeout for one short step, such as a catalog change. */
const STEP_MS = 10_000;

/** Timeout for closing a database. It includes the wait for any open transaction to end. */
const CLOSE_MS = 90_000;

/** Timeout for checking a new database and replicating it to the other nodes. */
const CHECK_MS = 3_600_000;

/**
 * Timeout for replicating the copy that is made when a database is renamed or changes its
 * replication protocol. The timeout is short because the database is unavailable in the meantime.
 */
const MOVE_MS = 60_000;

/** Replication timeouts are extended by the time needed to send the database at this rate. */
const SLOW_BYTES_PER_MS = 1000;

/** Polling interval while a new database is being replicated. */
const CHECK_INTERVAL_MS = 20;

/** How long to wait for the remaining nodes once a majority has received the new database. */
const OTHERS_MS = 5000;

/**
 * SQL that adds a new database to the list of databases. ?3 is the old database to replace, if any.
 *
 * Nothing is inserted if another operation is already replacing the old database. A replacement
 * closes the old database, and reopens it on failure. With two replacements at once, one could
 * reopen the database while the other still needs it closed.
 */
const BEGIN = `INSERT INTO databases(maker, replaces, settings)
  SELECT ?2, ?3, json_patch(iif(?3 IS NULL, ${FORKED_SETTINGS}, ${SETTINGS}), ?4)
  WHERE ?3 IS NULL OR
  ?3 IN (SELECT id FROM databases WHERE id NOT IN (SELECT ifnull(replaces, 0) FROM databases))`;

const UNFINISHED = 'WHERE id = ? AND name IS NULL';

/** The dependencies for creating a database. */
export interface MakingParts {
  readonly clock: Clock;
  readonly node: DatabaseNode;
  readonly table: CatalogTable;
  readonly followed: FollowedDatabases;
  readonly logger: Logger;
  /** The ids of the databases that this process is creating. */
  readonly making: Set<GroupId>;
  /** Waits until this node has applied all changes committed to the catalog so far. */
  readonly catchUp: (timeoutMs: number) => Promise<void>;
  /** Whether this node is shutting down. */
  readonly isStopped: () => boolean;
}

/** The name, settings and content of a new database. */
export interface Source {
  readonly name: string;
  /** The database to replace, or null. */
  readonly replaces: GroupId | null;
  /** The database to copy the settings from; null for the defaults. */
  readonly like: GroupId | null;
  /** Settings that override the copied or default ones, as JSON. */
  readonly patch?: string;
  readonly write: WriteCopy;
  /**
   * Whether the data is copied from the database being replaced. If so, the old database is closed
   * first, so that the copy misses no writes.
   */
  readonly isMove?: boolean;
  /** Whether the content comes from outside the cluster and needs an integrity check. */
  readonly isForeign: boolean;
  /** Signals that the client disconnected, which aborts the creation. */
  readonly caller?: Caller | undefined;
}

/**
 * Creates a database from the file that `source.write` produces. The database has no name at first,
 * so clients cannot see it. It gets its name once a majority of the nodes has the data. If a step
 * fails before then, the creation is undone.
 *
 * @throws {QuorliteError} `name-taken`, `invalid-request`, `disk-full`, and others
 */
export async function makeDatabase(parts: MakingParts, source: Source): Promise<GroupId> {
  const { node, followed } = parts;
  const { name, replaces, write, isForeign, isMove = false, caller } = source;
  let isWanted = true;
  caller?.onDisconnect(() => {
    isWanted = false;
  });
  const throwIfCancelled = (): void => {
    if (parts.isStopped()) throw new QuorliteError('stopping', 'the node is stopping');
    if (!isWanted) throw new QuorliteError('moved', 'the client cancelled the request');
  };
  const limits = { timeoutMs: isMove ? MOVE_MS : CHECK_MS, throwIfCancelled };
  return prepare(parts, source, async (id) => {
    if (isMove) await closeOld(parts, id, replaces);
    await node.found(id, write);
    const made = followed.get(id);
    if (made?.record.maker !== node.incarnation) throw givenUp();
    const { group } = made;
    // There is no need to open the new database explicitly. The first request to it opens it.
    await Promise.all([whenReplicated(parts, made, limits), isForeign ? check(group) : null]);
    // If the source database was marked as closed, the copy inherited that mark. Clear it.
    if (!isForeign) await group.reopen(null, STEP_MS);
    throwIfCancelled();
    const wasOpen = await closeOld(parts, id, replaces);
    // If `isMove` is set, the old database was closed and then copied. Abort if it was reopened in
    // the meantime, because it may have accepted writes that the copy lacks.
    if (isMove && wasOpen) throw givenUp();
    const sql = 'UPDATE databases SET name = ?, maker = NULL, replaces = NULL WHERE id = ?';
    return [sql, name, BigInt(id)];
  });
}

/** Deletes a database permanently. @throws {QuorliteError} `unknown-outcome` and others */
export async function dropDatabase(parts: MakingParts, old: GroupId): Promise<void> {
  await prepare(parts, { replaces: old, like: null }, async (id) => {
    // Close the database first, so that other nodes stop using it. Closing needs a leader, but
    // `quorlite recover` can leave a database permanently without one. If there is no leader and
    // the cluster has no other nodes, it is safe to skip this step.
    const hasLeader = parts.followed.get(old)?.group.leader() !== null;
    if (hasLeader || parts.node.members.length > 1) await closeOld(parts, id, old);
    return ['DELETE FROM databases WHERE id = ?', BigInt(id)];
  });
}

/**
 * Creates, replaces or drops a database:
 *
 * 1. Inserts a placeholder row into the catalog.
 * 2. Calls `run`, which returns the SQL statement that completes the operation.
 * 3. In one transaction, executes that statement and deletes the old database's row, if any.
 *
 * `run` must mark the old database (`replaces`) as closed in that database's own log. Otherwise,
 * nodes that have not yet seen the catalog change could keep using the old database.
 */
async function prepare(
  parts: MakingParts,
  { replaces, like, patch = '{}' }: Pick<Source, 'replaces' | 'like' | 'patch'>,
  run: (id: GroupId) => Promise<Change>,
): Promise<GroupId> {
  const { node, table, making, catchUp, logger } = parts;
  const old = replaces === null ? null : BigInt(replaces);
  const begun = await table.change(
    [[BEGIN, like === null ? null : BigInt(like), node.incarnation, old, patch]],
    STEP_MS,
  );
  if (begun.rowsAffected !== 1)
    throw new QuorliteError(
      'moved',
      'the database is already being loaded, renamed or dropped: try again',
    );
  const id = begun.lastInsertRowid;
  making.add(id);
  try {
    await catchUp(STEP_MS);
    const begin = await run(id);
    // Another node can abort this operation by clearing the `maker` column. Both statements below
    // therefore take effect only if `maker` still identifies this node.
    const isMine = 'EXISTS (SELECT 1 FROM databases WHERE id = ? AND maker = ?)';
    const remove = `DELETE FROM databases WHERE id = ? AND ${isMine}`;
    const [sql, ...values] = begin;
    const { rowsAffected } = await table.change(
      [
        [remove, old, BigInt(id), node.incarnation],
        [`${sql} AND maker = ?`, ...values, node.incarnation],
      ],
      STEP_MS,
    );
    if (rowsAffected !== 1) throw givenUp();
    // The change is committed, so report success even if this node cannot apply it yet.
    await catchUp(STEP_MS).catch((error: unknown) => {
      logger.warn?.('Cannot read the updated list of databases', { reason: messageOf(error) });
    });
    return id;
  } catch (error) {
    // If the cleanup fails too, log that failure instead of throwing it, so that the client
    // receives the original error. A background task will retry the cleanup.
    await giveUp(parts, { id, replaces }).catch((failure: unknown) => {
      logger.warn?.('Cannot clean up a partly created database', { reason: messageOf(failure) });
    });
    throw error;
  } finally {
    making.delete(id);
  }
}

/** Aborts an unfinished database creation, which any node may have started. */
export async function giveUp(
  { table, followed, catchUp }: MakingParts,
  { id, replaces }: { readonly id: GroupId; readonly replaces: GroupId | null },
): Promise<void> {
  // The `maker` column identifies the node that is creating the database. Clearing the column
  // prevents that node from completing the creation.
  await table.change([[`UPDATE databases SET maker = '' ${UNFINISHED}`, BigInt(id)]], STEP_MS);
  await catchUp(STEP_MS);
  // A database gets its name when its creation completes. If it has one, there is nothing to abort.
  if ((followed.get(id)?.record.name ?? null) !== null) return;
  if (replaces !== null) await followed.get(replaces)?.group.reopen(id, STEP_MS);
  await table.change([[`DELETE FROM databases ${UNFINISHED}`, BigInt(id)]], STEP_MS);
  await catchUp(STEP_MS);
}

/** Makes the old database reject requests. Returns false if it was already closed. */
async function closeOld(
  { node, followed, catchUp }: MakingParts,
  id: GroupId,
  old: GroupId | null,
): Promise<boolean> {
  if (old === null) return true;
  await catchUp(STEP_MS);
  if (followed.get(id)?.record.maker !== node.incarnation) throw givenUp();
  const group = followed.get(old)?.group;
  return group === undefined || (await group.close(id, CLOSE_MS));
}

function givenUp(): QuorliteError {
  return new QuorliteError(
    'moved',
    'the cluster lost contact with this node and aborted the database creation: try again',
  );
}

/**
 * Waits until a new database is replicated. If another node becomes the database's leader in the
 * meantime, transfers leadership back to this node.
 */
async function whenReplicated(
  { clock, node, followed }: MakingParts,
  { record: { id }, group }: Followed,
  limits: { readonly timeoutMs: number; readonly throwIfCancelled: () => void },
): Promise<void> {
  await group.caughtUp(CHECK_MS);
  const sendingMs = group.status().databaseBytes / SLOW_BYTES_PER_MS;
  const deadline = clock.now() + limits.timeoutMs + sendingMs;
  let since: number | null = null;
  for (;;) {
    limits.throwIfCancelled();
    if (followed.get(id)?.record.maker !== node.incarnation) throw givenUp();
    // Fail instead of waiting for the missing nodes. The database being replaced may already be
    // closed, and would reject all requests for the whole wait.
    if (node.lacksNodes(id)) {
      const text = 'Cannot create the database: its replication chain has too few members';
      throw new QuorliteError('unavailable', `${text}. Start the nodes that are down`);
    }
    const leader = group.leader();
    if (leader !== null && leader.id !== node.id)
      await group.transferLeadership(node.id, STEP_MS).catch(() => {});
    const share = node.replicated(id);
    since = share > 0.5 ? (since ?? clock.now()) : null;
    if (share === 1 || (since !== null && clock.now() - since > OTHERS_MS)) return;
    if (since === null && clock.now() > deadline) {
      const text = 'Cannot create the database: the other nodes did not receive its data in time';
      throw new QuorliteError('timeout', `${text}. Check their logs and their disk space`);
    }
    await sleep(clock, CHECK_INTERVAL_MS);
  }
}

/** Runs an integrity check. @throws {QuorliteError} `invalid-request` if it finds damage */
async function check(group: DatabaseGate): Promise<void> {
  const said = await ask(group, 'PRAGMA integrity_check(1)', CHECK_MS).catch((error: unknown) => {
    // Some damage, such as a malformed schema, makes SQLite fail before the check starts.
    if (error instanceof QuorliteError && error.code === 'disk') return error.message;
    throw error;
  });
  if (said === 'ok') return;
  throw new QuorliteError('invalid-request', `Cannot load the file: it is damaged (${said})`);
}
