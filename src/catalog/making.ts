import { QuorliteError } from '../base/errors.ts';
import type { GroupId } from '../base/ids.ts';
import type { Reader } from '../base/reader.ts';
import type { DatabaseGate } from '../db/database-gate.ts';
import type { DatabaseNode } from '../db/open.ts';
import type { WriteCopy } from '../host/found-on-copy.ts';
import { ask, type Change } from './ask.ts';
import type { FollowedDatabases } from './followed.ts';
import { type CatalogTable, FORKED_SETTINGS, SETTINGS } from './records.ts';

/** To change the catalog, or to have the old database refuse writes. */
const STEP_MS = 10_000;

/** The old database refuses writes as soon as the transaction that is open there has ended. */
const CLOSE_MS = 90_000;

/** To read the whole of a new database, and to send it to the others. */
const CHECK_MS = 3_600_000;

/** How often it is looked whether others have the new database. */
const LOOK_MS = 20;

/** Once a majority has it, the others get so much more time. */
const OTHERS_MS = 5000;

/** One at a time: who gives up takes the old one into use again, which others may have closed. */
const BEGIN = `INSERT INTO databases(maker, replaces, settings)
  SELECT ?2, ?3, json_patch(iif(?3 IS NULL, ${FORKED_SETTINGS}, ${SETTINGS}), ?4)
  WHERE ?3 IS NULL OR
  ?3 IN (SELECT id FROM databases WHERE id NOT IN (SELECT ifnull(replaces, 0) FROM databases))`;

const UNFINISHED = 'WHERE id = ? AND name IS NULL';

/** What making a database needs of its node. */
export interface MakingParts {
  readonly node: DatabaseNode;
  readonly table: CatalogTable;
  readonly followed: FollowedDatabases;
  /** Numbers of the databases that this process makes. */
  readonly making: Set<GroupId>;
  /** Follows the catalog as it is now. */
  readonly catchUp: (timeoutMs: number) => Promise<void>;
}

/** What a new database is made of. */
export interface Source {
  readonly name: string;
  /** The database of that name, whose place it takes; null: there is none. */
  readonly replaces: GroupId | null;
  /** The database whose settings it gets; null: it has the usual ones. */
  readonly like: GroupId | null;
  /** Settings that differ from those, as JSON. */
  readonly patch?: string;
  readonly write: WriteCopy;
  /** It is a copy of the one it replaces, which takes no requests from the beginning. */
  readonly isMove?: boolean;
  /** Whether its content is from elsewhere, and may be damaged. */
  readonly isForeign: boolean;
  /** When nobody waits any more, it is given up. */
  readonly reader?: Reader | undefined;
}

/**
 * Makes a database out of a copy: its group is founded here, under no name; when a majority has it,
 * it gets the name. Until then nobody sees it, and what fails or is interrupted changes nothing.
 *
 * @throws {QuorliteError} `name-taken`, `invalid-request`, `disk-full`, and others
 */
export async function makeDatabase(parts: MakingParts, source: Source): Promise<GroupId> {
  const { node, followed } = parts;
  const { name, replaces, write, isForeign, isMove = false, reader } = source;
  let isWanted = true;
  reader?.whenLeft(() => {
    isWanted = false;
  });
  return prepare(parts, source, async (id) => {
    if (isMove) await closeOld(parts, id, replaces);
    await node.found(id, write);
    const made = followed.get(id);
    if (made?.record.maker !== node.incarnation) throw givenUp();
    const { group } = made;
    // From now on it is in use, and awake.
    await Promise.all([whenReplicated(parts, id, group), isForeign ? check(group) : null]);
    // The one that it is a copy of may have refused requests.
    if (!isForeign) await group.reopen(null, STEP_MS);
    if (!isWanted) throw new QuorliteError('moved', 'nobody waits for the new database');
    const wasOpen = await closeOld(parts, id, replaces);
    // The copy may lack what was written since.
    if (isMove && wasOpen) throw givenUp();
    const sql = 'UPDATE databases SET name = ?, maker = NULL, replaces = NULL WHERE id = ?';
    return [sql, name, BigInt(id)];
  });
}

/** Removes a database for good. @throws {QuorliteError} `unknown-outcome` and others */
export async function dropDatabase(parts: MakingParts, old: GroupId): Promise<void> {
  await prepare(parts, { replaces: old, like: null }, async (id) => {
    await closeOld(parts, id, old);
    return ['DELETE FROM databases WHERE id = ?', BigInt(id)];
  });
}

/**
 * Has `run` prepare what takes the place of the database `replaces`, and say how that begins. The
 * old one refuses requests before, in its own log: a node with an old catalog cannot use it.
 */
async function prepare(
  parts: MakingParts,
  { replaces, like, patch = '{}' }: Pick<Source, 'replaces' | 'like' | 'patch'>,
  run: (id: GroupId) => Promise<Change>,
): Promise<GroupId> {
  const { node, table, making, catchUp } = parts;
  const old = replaces === null ? null : BigInt(replaces);
  const begun = await table.change(
    [[BEGIN, like === null ? null : BigInt(like), node.incarnation, old, patch]],
    STEP_MS,
  );
  if (begun.rowsAffected !== 1)
    throw new QuorliteError('moved', 'it is being loaded, renamed or dropped already: try again');
  const id = begun.lastInsertRowid;
  making.add(id);
  try {
    await catchUp(STEP_MS);
    const begin = await run(id);
    // Nothing happens when another node has given it up meanwhile.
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
    await catchUp(STEP_MS);
    return id;
  } catch (error) {
    await giveUp(parts, { id, replaces });
    throw error;
  } finally {
    making.delete(id);
  }
}

/** Ends the making of a database that will not be finished, whoever had begun it. */
export async function giveUp(
  { table, followed, catchUp }: MakingParts,
  { id, replaces }: { readonly id: GroupId; readonly replaces: GroupId | null },
): Promise<void> {
  // From now on nothing can take the place of the old one.
  await table.change([[`UPDATE databases SET maker = '' ${UNFINISHED}`, BigInt(id)]], STEP_MS);
  await catchUp(STEP_MS);
  // What failed may have been only the answer.
  if ((followed.get(id)?.record.name ?? null) !== null) return;
  if (replaces !== null) await followed.get(replaces)?.group.reopen(id, STEP_MS);
  await table.change([[`DELETE FROM databases ${UNFINISHED}`, BigInt(id)]], STEP_MS);
  await catchUp(STEP_MS);
}

/** Has the old database refuse requests; false: it did before. */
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
  return new QuorliteError('moved', 'this node was away, and others gave it up: try again');
}

/** Waits until others have a new database, too. This node leads it, as the first that had it. */
async function whenReplicated(
  { node, followed }: MakingParts,
  id: GroupId,
  group: DatabaseGate,
): Promise<void> {
  await group.caughtUp(CHECK_MS);
  let since: number | null = null;
  for (;;) {
    if (followed.get(id)?.record.maker !== node.incarnation) throw givenUp();
    // The database that it replaces may be refusing requests meanwhile.
    if (node.lacksNodes(id)) {
      const text = 'Cannot make the database: its chain has too few members';
      throw new QuorliteError('unavailable', `${text}. Start the nodes that are down`);
    }
    const leader = group.leader();
    if (leader !== null && leader.id !== node.id)
      await group.transferLeadership(node.id, STEP_MS).catch(() => {});
    const share = node.replicated(id);
    since = share > 0.5 ? (since ?? performance.now()) : null;
    if (share === 1 || (since !== null && performance.now() - since > OTHERS_MS)) return;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/** Has SQLite read all of a new database. @throws {QuorliteError} `invalid-request` when damaged */
async function check(group: DatabaseGate): Promise<void> {
  const said = await ask(group, 'PRAGMA integrity_check(1)', CHECK_MS).catch((error: unknown) => {
    // Such as a schema that makes no sense: SQLite does not even begin.
    if (error instanceof QuorliteError && error.code === 'disk') return error.message;
    throw error;
  });
  if (said === 'ok') return;
  throw new QuorliteError('invalid-request', `Cannot load the file: it is damaged: ${said}`);
}
