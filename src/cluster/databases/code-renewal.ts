/**
 * Makes a database's leader replace the `soundex` codes of release 0.3; see
 * `sqlite/functions/soundex.ts`. It looks at each database that is in memory, so it
 * also finds those that wake up later, or that are restored from an earlier state.
 */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import type { Database } from '../../database/requests/database.ts';
import { RENEW_CODES } from '../../sqlite/execute/stored-codes.ts';
import { tablesWithOldCodes, UNMARKED } from '../../sqlite/functions/soundex.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';
import { run, workOf } from '../catalog/ask.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';

/** The node's limit on the time of a write applies too, and is usually lower. */
const RENEW_MS = 3_600_000;

/** The pause after a failure. An attempt can block other writes for long. */
const RETRY_MS = 600_000;

/** The latest attempt for a database, and the time at which the next is due. */
interface Attempt {
  readonly ended: Promise<void>;
  dueMs: number;
}

/** Renews the codes of the databases that this node leads. */
export class CodeRenewal {
  readonly #parts: Parts;
  readonly #gateOf: (name: string) => Database;
  readonly #attempts = new WeakMap<DatabaseMachine, Attempt>();

  constructor(parts: Parts, gateOf: (name: string) => Database) {
    this.#parts = parts;
    this.#gateOf = gateOf;
  }

  /** Resolves when the database `name` has been looked at, if that is due. Never rejects. */
  async renew(name: string): Promise<void> {
    const { agent, clock, node } = this.#parts;
    const named = agent.named.get(name);
    const machine = named && node.machines.get(named.record.id);
    const held = named && node.held.get(named.record.id);
    if (machine === undefined || held?.inside?.isReadyLeader !== true) return;
    // The application's own SQLite has made the codes of a volume.
    if (named?.record.header.isOfVolume) return;
    const latest = this.#attempts.get(machine);
    if (latest !== undefined && clock.now() < latest.dueMs) return await latest.ended;
    const ended = this.#attempt(name, machine).catch((error: unknown) => {
      attempt.dueMs = clock.now() + RETRY_MS;
      const fields = { database: name, reason: messageOf(error) };
      this.#parts.logger.warn?.('A database keeps the soundex of release 0.3 for now', fields);
    });
    const attempt: Attempt = { ended, dueMs: Infinity };
    this.#attempts.set(machine, attempt);
    await ended;
  }

  async #attempt(name: string, machine: DatabaseMachine): Promise<void> {
    const tables = await outdatedTablesOf(machine).catch(this.#parts.scope.tolerate(isOperational));
    // The database is closing, busy or damaged, which says nothing about its codes. Look again.
    if (tables === null) this.#attempts.delete(machine);
    if (tables === null || tables.length === 0) return;
    const problem = await run(this.#gateOf(name), RENEW_CODES, RENEW_MS);
    if (problem !== null) throw new Error(problem);
    this.#parts.logger.info?.('Rebuilt the soundex codes', { database: name, tables });
  }
}

async function outdatedTablesOf(machine: DatabaseMachine): Promise<string[]> {
  const query = { work: workOf([[UNMARKED]], false), statementTimeoutMs: 0, timeoutMs: STEP_MS };
  const body = await new Promise<Uint8Array>((resolve, reject) => {
    machine.query(query, { resolve, reject });
  });
  const [result] = readTyped(body, false);
  if (result?.kind !== 'done') throw new QuorliteError('sql', result?.message ?? 'no result');
  const { values } = result;
  const rows = Array.from({ length: values.length / 2 }, (_, at) =>
    values.slice(2 * at, 2 * at + 2),
  );
  return tablesWithOldCodes(rows);
}
