/**
 * What a SQLite connection remembers between statements, apart from its transaction. Clients share
 * the node's connections, so this state travels with each request, and any node can continue it.
 *
 *     varint flags        1 libSQL's defaults; 2 and 4 foreign_keys on and off; 8 and 16
 *                         recursive_triggers on and off; 32 to 512 the first five of `SWITCHES`;
 *                         1024 `keepsChildRows` although foreign_keys is set; 2048 `stopsAtError`;
 *                         4096 and 8192 `keeping`
 *     i64    last_insert_rowid()
 *     varint changes()
 *     varint total_changes()
 *
 * Readers ignore unknown flags and further bytes.
 *
 * A session that has used `query_only` or a temporary object also has an *extension*. It travels
 * apart from the bytes above, in places that releases up to 0.6 ignore.
 *
 *     u8     version      1
 *     u8     flags        1 query_only
 *     the temporary objects (temporary-objects.ts)
 */

import { ByteReader, ByteWriter, fromHex, toHex } from '../../base/pure/bytes.ts';
import {
  mergeObjects,
  NO_OBJECTS,
  OBJECTS_BYTES_MAX,
  readObjects,
  type TemporaryObject,
  writeObjects,
} from './temporary-objects.ts';

/** The values of `last_insert_rowid()`, `changes()` and `total_changes()` on a connection. */
export interface Counters {
  readonly lastInsertRowid: bigint;
  readonly changes: number;
  readonly totalChanges: number;
}

/** The counters of a connection that has changed nothing. */
export const NO_CHANGES: Counters = { lastInsertRowid: 0n, changes: 0, totalChanges: 0 };

/** The only one of `SWITCHES` that statements need no worker thread for. */
export const QUERY_ONLY = 'query_only';

/** The switches that have a flag. Their order is part of the format. */
const FLAGGED: readonly string[] = [
  'case_sensitive_like',
  'defer_foreign_keys',
  'ignore_check_constraints',
  'legacy_alter_table',
  'reverse_unordered_selects',
];

/** The PRAGMAs that are off until a connection turns them on. */
export const SWITCHES: readonly string[] = [...FLAGGED, QUERY_ONLY];

/** SQLite turns this PRAGMA off whenever a transaction ends, including an implicit one. */
export const DEFER_KEYS = 'defer_foreign_keys';

/** The state of one client's session. */
export interface SessionState {
  /**
   * Whether the session stands in for a connection of libSQL. docs/reference/sql.md says what
   * differs.
   */
  readonly isLibsql: boolean;
  /** The session's own `PRAGMA foreign_keys`, or null to use the database's. */
  readonly foreignKeys: boolean | null;
  /** Whether the session has never turned foreign keys on, except to undo its own OFF. */
  readonly keepsChildRows: boolean;
  readonly recursiveTriggers: boolean | null;
  /** Those of `SWITCHES` that are on. */
  readonly switches: readonly string[];
  readonly counters: Counters;
  /** The client's promise that an error undoes its request, and that it then sends no more. */
  readonly stopsAtError?: true;
  /**
   * Asks the leader to keep the temporary objects that the request leaves. If they are too large,
   * the session ends. With `or undo`, the request is then rolled back too: see `undoesUnkept`.
   */
  readonly keeping?: 'if small' | 'or undo';
  /** The temporary objects that it remembers. Absent in a state without an extension. */
  readonly temporary?: readonly TemporaryObject[];
}

/** A new session with the defaults of SQLite. */
export const SQLITE_SESSION: SessionState = {
  isLibsql: false,
  foreignKeys: null,
  keepsChildRows: true,
  recursiveTriggers: null,
  switches: [],
  counters: NO_CHANGES,
};

/** A new session with the defaults of libSQL. */
export const LIBSQL_SESSION: SessionState = { ...SQLITE_SESSION, isLibsql: true };

const FLAG = {
  libsql: 1,
  foreignKeys: 2,
  recursiveTriggers: 8,
  switches: 32,
  keepsChildRows: 1024,
  stopsAtError: 2048,
  keeps: 4096,
  undoes: 8192,
} as const;

const EXTENSION_VERSION = 1;
const EXTENSION_LENGTH_MAX = 2 * (2 + OBJECTS_BYTES_MAX);

/** Begins results that carry a session's new state. No result format begins with this byte. */
const STATE_MARK = 0xff;

/** Begins the results of a read with `Work.isInside` that leaves a transaction open. */
export const OPEN_MARK = 0xfe;

/** Appends the encoded form of `state` to `writer`. */
export function writeSession(writer: ByteWriter, state: SessionState): ByteWriter {
  const { lastInsertRowid, changes, totalChanges } = state.counters;
  return writer.varint(flagsOf(state)).i64(lastInsertRowid).varint(changes).varint(totalChanges);
}

/** Reads the output of `writeSession`. */
export function readSession(reader: ByteReader): SessionState {
  const flags = reader.varint();
  const choice = (on: number): boolean | null => (flags & (3 * on) ? (flags & on) !== 0 : null);
  const foreignKeys = choice(FLAG.foreignKeys);
  let state: SessionState = {
    isLibsql: (flags & FLAG.libsql) !== 0,
    foreignKeys,
    keepsChildRows: foreignKeys === null || (flags & FLAG.keepsChildRows) !== 0,
    recursiveTriggers: choice(FLAG.recursiveTriggers),
    switches: FLAGGED.filter((_, at) => (flags & (FLAG.switches << at)) !== 0),
    counters: {
      lastInsertRowid: reader.i64(),
      changes: reader.varint(),
      totalChanges: reader.varint(),
    },
  };
  if (flags & FLAG.keeps)
    state = { ...state, keeping: flags & FLAG.undoes ? 'or undo' : 'if small' };
  return flags & FLAG.stopsAtError ? { ...state, stopsAtError: true } : state;
}

/** Returns the form of a state that clients carry: its bytes in hexadecimal. */
export function sessionText(state: SessionState): string {
  const bytes = writeSession(new ByteWriter(32), state).view();
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Returns the extension of a state in hexadecimal, if it has one. */
export function extensionText(state: SessionState | undefined): string | undefined {
  if (state === undefined || !isExtended(state)) return undefined;
  return toHex(writeExtension(new ByteWriter(), state).view());
}

/** Adds the output of `extensionText` to `state`. Returns null if `text` is malformed. */
export function withExtension(state: SessionState, text: unknown): SessionState | null {
  if (text === undefined) return state;
  if (typeof text !== 'string' || text.length > EXTENSION_LENGTH_MAX) return null;
  if (!/^(?:[\da-f]{2})+$/.test(text)) return null;
  const reader = new ByteReader(fromHex(text));
  const extended = readExtension(reader, state);
  return reader.failed ? null : extended;
}

/** Reverses `sessionText` and `extensionText`. Returns null if either is malformed. */
export function parseSession(text: string, extension?: unknown): SessionState | null {
  if (!/^(?:[\da-f]{2}){1,128}$/.test(text)) return null;
  const reader = new ByteReader(
    Uint8Array.from(text.match(/../g) ?? [], (pair) => parseInt(pair, 16)),
  );
  const state = readSession(reader);
  return reader.failed ? null : withExtension(state, extension);
}

/**
 * Puts the state `after` in front of `results`, if it differs from `before`. The state is then
 * forwarded with the results, and stored with them for a retry.
 */
export function withSession(
  results: Uint8Array,
  { before, after }: { readonly before: SessionState; readonly after: SessionState },
): Uint8Array {
  const isSame =
    flagsOf(before) === flagsOf(after) &&
    (before.temporary === after.temporary || extensionText(before) === extensionText(after)) &&
    isQueryOnly(before) === isQueryOnly(after) &&
    areEqual(before.counters, after.counters);
  // Empty results say that a request did not run.
  if (isSame || results.length === 0) return results;
  const state = writeSession(new ByteWriter(32), after);
  if (isExtended(before) || isExtended(after)) writeExtension(state, after);
  return new ByteWriter(results.length + 48).u8(STATE_MARK).blobOf(state).raw(results).view();
}

/** Reverses `withSession`. `session` is absent if the state has not changed. */
export function takeSession(body: Uint8Array): {
  readonly body: Uint8Array;
  readonly session?: SessionState;
} {
  if (body[0] !== STATE_MARK) return { body };
  const reader = new ByteReader(body, 1);
  const state = new ByteReader(reader.blob());
  const plain = readSession(state);
  const session = state.left > 0 ? readExtension(state, plain) : plain;
  return { body: reader.raw(reader.left), session };
}

/**
 * Returns `now` with the changes of a request that turned `before` into `after`. Requests of one
 * session may overlap, and one must not undo a PRAGMA that another has set meanwhile.
 */
export function mergeSession(
  now: SessionState,
  { before, after }: { readonly before: SessionState; readonly after: SessionState },
): SessionState {
  const { counters } = areEqual(before.counters, after.counters) ? now : after;
  const { temporary } = after;
  if (temporary === undefined && flagsOf(before) === flagsOf(after)) return { ...now, counters };
  const latest = <T>(read: (state: SessionState) => T): T =>
    read(read(before) === read(after) ? now : after);
  // A node of release 0.6 returns no extension, which leaves ours as it is.
  const isOn = (name: string): boolean =>
    name === QUERY_ONLY && temporary === undefined
      ? isQueryOnly(now)
      : latest(({ switches }) => switches.includes(name));
  const merged = {
    ...now,
    foreignKeys: latest((state) => state.foreignKeys),
    keepsChildRows: latest((state) => state.keepsChildRows),
    recursiveTriggers: latest((state) => state.recursiveTriggers),
    switches: SWITCHES.filter(isOn),
    counters,
  };
  if (temporary === undefined) return merged;
  const change = { before: before.temporary ?? NO_OBJECTS, after: temporary };
  return { ...merged, temporary: mergeObjects(now.temporary ?? NO_OBJECTS, change) };
}

/** Whether the session has turned `PRAGMA query_only` on. */
export function isQueryOnly(state: SessionState | null | undefined): boolean {
  return state?.switches.includes(QUERY_ONLY) === true;
}

/** Whether the session has temporary objects that it has not dropped. */
export function hasTemporary(state: SessionState | null | undefined): boolean {
  return state?.temporary !== undefined && state.temporary.length > 0;
}

function isExtended(state: SessionState): boolean {
  return state.temporary !== undefined || isQueryOnly(state);
}

function writeExtension(writer: ByteWriter, state: SessionState): ByteWriter {
  writer.u8(EXTENSION_VERSION).u8(isQueryOnly(state) ? 1 : 0);
  return writeObjects(writer, state.temporary ?? NO_OBJECTS);
}

function readExtension(reader: ByteReader, state: SessionState): SessionState {
  if (reader.u8() !== EXTENSION_VERSION) reader.fail();
  const switches = reader.u8() & 1 ? [...state.switches, QUERY_ONLY] : state.switches;
  return { ...state, switches, temporary: readObjects(reader) };
}

function flagsOf(state: SessionState): number {
  const { isLibsql, foreignKeys, keepsChildRows, recursiveTriggers, switches } = state;
  let flags = isLibsql ? FLAG.libsql : 0;
  if (foreignKeys !== null) flags |= FLAG.foreignKeys * (foreignKeys ? 1 : 2);
  if (foreignKeys !== null && keepsChildRows) flags |= FLAG.keepsChildRows;
  if (recursiveTriggers !== null) flags |= FLAG.recursiveTriggers * (recursiveTriggers ? 1 : 2);
  if (state.stopsAtError === true) flags |= FLAG.stopsAtError;
  if (state.keeping !== undefined) flags |= FLAG.keeps;
  if (state.keeping === 'or undo') flags |= FLAG.undoes;
  for (const name of switches)
    if (name !== QUERY_ONLY) flags |= FLAG.switches << FLAGGED.indexOf(name);
  return flags;
}

function areEqual(a: Counters, b: Counters): boolean {
  return (
    a.lastInsertRowid === b.lastInsertRowid &&
    a.changes === b.changes &&
    a.totalChanges === b.totalChanges
  );
}
