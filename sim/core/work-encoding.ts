/**
 * Passes client operations through the production request path. Each is encoded as a `Work` request
 * whose statement holds JSON instead of SQL text.
 */
import type { Work } from '../../src/sqlite/request/command.ts';
import { hashText } from '../common/random.ts';
import type { Op } from './model.ts';

/** One request of a transaction that spans several requests. */
export interface Step {
  readonly texts: readonly string[];
  /** The client operation that the transaction implements. Null in all but the last request. */
  readonly op: Op | null;
}

/** Encodes an operation as a standalone request. */
export function workOfOp(op: Op): Work {
  return workOf(op, true);
}

export function workOfStep(step: Step): Work {
  return workOf(step, false);
}

/**
 * Decodes a request. The only request that is not JSON is the plain ROLLBACK with which a node ends
 * an abandoned transaction.
 */
export function decodeWork({ statements }: Work): Op | Step {
  const text = statements[0]?.sql ?? 'null';
  return text === 'ROLLBACK' ? { texts: [text], op: null } : (JSON.parse(text) as Op | Step);
}

function workOf(request: Op | Step, transaction: boolean): Work {
  const statement = { sql: JSON.stringify(request), positional: [], named: [] };
  return { statements: [statement], transaction, rows: false, format: 1 };
}

/** Whether clients send `op` as a transaction that spans several requests. */
export function isMultiRequest(op: Op): boolean {
  if (op.kind !== 'transfer' && op.kind !== 'append') return false;
  return hashText(JSON.stringify(op)) % 100 >= 85;
}
