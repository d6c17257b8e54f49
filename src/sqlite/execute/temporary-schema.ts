/**
 * Reads the temporary objects of a connection, and creates stand-ins for lost ones. A stand-in is a
 * view or trigger that fails when it is used. So SQLite itself decides which statements reach it.
 * The authorizer must be off.
 */

import { foldName } from '../../base/pure/text.ts';
import { keyOf, OBJECTS_BYTES_MAX, type TemporaryObject } from '../request/temporary-objects.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import { mayBeTemporary, statementHead } from '../text/statement-head.ts';
import type { Connection } from '../wasm/connection.ts';
import { textFrom } from './schema.ts';

/** The temporary objects of a connection. */
export interface TemporarySchema {
  /** Those that the client has created, by `keyOf`. */
  readonly own: ReadonlyMap<string, TemporaryObject>;
  readonly standIns: ReadonlyMap<string, TemporaryObject>;
  /** The names in the client's views and triggers that may mean a temporary table. */
  readonly mentioned: ReadonlySet<string>;
}

const MARK = '/* quorlite: stand-in */';
const MISSING = 'no such table: ';

const OBJECTS = `
  SELECT json_group_array(json_array(type, lower(name), iif(type = 'table', '', sql)))
  FROM temp.sqlite_schema WHERE name NOT GLOB 'sqlite_*'`;

/** Begins the message about one lost object. */
const LOSS_PREFIX = 'Cannot run the statement: the temporary ';

/** Returns the error message for a statement that needs a lost object. */
export function describeLoss({ kind, name }: TemporaryObject): string {
  if (kind === 'overflow')
    return (
      'Cannot run the statement: this session has more temporary objects than it can remember ' +
      `(${OBJECTS_BYTES_MAX} bytes of names). Open a new session, and drop them after use`
    );
  return (
    `${LOSS_PREFIX}${kind} ${quoted(name)} ended with the request that created it. ` +
    `Create and use it in one batch or transaction, or send DROP ${kind.toUpperCase()} ` +
    `temp.${quoted(name)} first`
  );
}

/** Whether `message` is the error about a lost object. */
export function isLoss(message: string): boolean {
  return message.startsWith(LOSS_PREFIX);
}

/** Returns the text of `describeLoss` if SQLite's `message` comes from a stand-in view, or null. */
export function lossIn(message: string): string | null {
  const at = message.indexOf(MISSING + LOSS_PREFIX);
  return at < 0 ? null : message.slice(at + MISSING.length);
}

/** Reads the objects, without `hidesStored`. */
export function readTemporarySchema(connection: Connection): TemporarySchema {
  const own = new Map<string, TemporaryObject>();
  const standIns = new Map<string, TemporaryObject>();
  const mentioned = new Set<string>();
  const rows = JSON.parse(textFrom(connection, OBJECTS)) as Row[];
  for (const row of rows) {
    const [kind, , sql] = row;
    const isStandIn = sql.includes(MARK);
    const object = objectOf(row, own);
    (isStandIn ? standIns : own).set(keyOf(object), object);
    if (isStandIn || kind === 'index') continue;
    const names = tokensIn(sql).map(({ text }) => foldName(unquote(text)));
    for (const [at, name] of names.entries())
      if (names[at - 1] !== '.' || names[at - 2] === 'temp') mentioned.add(name);
  }
  return { own, standIns, mentioned };
}

/** Returns the names of the objects that the database stores, as `keyOf` gives them. */
export function storedKeys(connection: Connection): ReadonlySet<string> {
  const sql = 'SELECT json_group_array(json_array(type, lower(name))) FROM main.sqlite_schema';
  const rows = JSON.parse(textFrom(connection, sql)) as [kind: string, name: string][];
  return new Set(rows.map(([kind, name]) => keyOf({ kind, name })));
}

/** Makes the connection, which has `schema`, have a stand-in for each of `wanted` and no other. */
export function placeStandIns(
  connection: Connection,
  { own, standIns }: TemporarySchema,
  wanted: readonly TemporaryObject[],
): void {
  const keys = new Set(wanted.map(keyOf));
  for (const [key, { kind, name }] of standIns)
    if (!keys.has(key)) connection.exec(`DROP ${kind} IF EXISTS temp.${quoted(name)}`);
  for (const object of wanted) {
    if (standIns.has(keyOf(object)) || own.has(keyOf(object))) continue;
    if (object.kind !== 'trigger') connection.exec(viewFor(object));
    else if (hasTarget(connection, object)) connection.exec(triggerFor(object));
  }
}

type Row = readonly [kind: TemporaryObject['kind'], name: string, sql: string];

/** `earlier` are the objects that were created before this one. */
function objectOf([kind, name, sql]: Row, earlier: TemporarySchema['own']): TemporaryObject {
  const { on, rest } = statementHead(kind === 'view' ? [] : tokensIn(sql));
  const flags = { hidesStored: false, isOnStored: false };
  const object = { kind, name, table: on?.name ?? '', event: '', columns: [], ...flags };
  if (kind !== 'trigger' || on === null) return object;
  const at = rest.findIndex((word) => /^(?:insert|update|delete)$/.test(word));
  const time = at === 0 ? 'before' : rest.slice(0, at).join(' ');
  const columns = rest.slice(at + 2).filter((word) => word !== ',');
  const isOnOwn = mayBeTemporary(on) && earlier.has(keyOf({ kind: 'table', name: on.name }));
  const event = `${time} ${rest[at]}`;
  return { ...object, event, columns: columns.map(unquote), isOnStored: !isOnOwn };
}

/** The table of a trigger may be gone, because another client has dropped it. */
function hasTarget(connection: Connection, { table, event }: TemporaryObject): boolean {
  const sql = `SELECT type FROM main.sqlite_schema
    WHERE lower(name) = ${literal(table)} AND type <> 'trigger'`;
  return textFrom(connection, sql) === (event.startsWith('instead') ? 'view' : 'table');
}

/** The view selects from a missing table, whose name is the error message. */
function viewFor(object: TemporaryObject): string {
  const missing = quoted(describeLoss(object));
  return `CREATE TEMP VIEW ${quoted(object.name)} AS ${MARK} SELECT * FROM ${missing}`;
}

function triggerFor(object: TemporaryObject): string {
  const { name, event, columns, table } = object;
  const of = columns.length === 0 ? '' : `OF ${columns.map(quoted).join()}`;
  return `CREATE TEMP TRIGGER ${quoted(name)} ${event} ${of}
    ON main.${quoted(table)}
    BEGIN ${MARK} SELECT RAISE(ABORT, ${literal(describeLoss(object))}); END`;
}
