/**
 * Keeps a repeated push of Turso's client from taking effect twice. The client reads its position
 * from the database, and then pushes all later changes together with its new position. An attempt
 * that the client has given up may still be under way during both requests.
 */

import type { Statement } from '../../sqlite/request/command.ts';

const TABLE = 'turso_sync_last_change_id';

const QUERY = Buffer.from(`"sql":"SELECT pull_gen, change_id FROM ${TABLE} `);

/** That request has no other statement, so larger bodies are not searched. */
const QUERY_BYTES_MAX = 4096;

const STORE_START = `INSERT INTO ${TABLE}(client_id, pull_gen, change_id) VALUES (?, ?, ?)`;

/** Violates the primary key unless the new position is after the stored position. */
const CHECK = `INSERT INTO ${TABLE} SELECT * FROM ${TABLE}
  WHERE client_id = ? AND (pull_gen, change_id) >= (?, ?)`;

/**
 * Whether the body of a Hrana pipeline asks for a position. That read needs the level `strong`,
 * which also waits for the writes that the leader has not yet committed. On a full disk it
 * does not wait, and only `positionCheckOf` stops a repetition.
 */
export function asksForPosition(body: Buffer): boolean {
  return body.length <= QUERY_BYTES_MAX && body.includes(QUERY);
}

/** For the statement that stores a position, returns the check that must precede it. */
export function positionCheckOf(statement: Statement): Statement | null {
  return statement.sql.startsWith(STORE_START) ? { ...statement, sql: CHECK } : null;
}

/** Whether a statement's error means that another attempt has stored the same changes. */
export function isOvertaken(sql: string, message: string): boolean {
  return sql === CHECK && message.includes('UNIQUE');
}
