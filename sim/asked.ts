/** Encodes workload operations as `Work`, with JSON in place of a statement's SQL text. */
import type { Work } from '../src/command/command.ts';
import type { Op } from './model.ts';
import { hashText } from './random.ts';

/** One request of a transaction. */
export interface Step {
  readonly texts: readonly string[];
  /** The operation of the whole transaction; set only in its last request. */
  readonly op: Op | null;
}

/** Encodes an operation as a standalone request. */
export function workOfOp(op: Op): Work {
  return workOf(op, true);
}

export function workOfStep(step: Step): Work {
  return workOf(step, false);
}

/** Decodes a request. A plain ROLLBACK comes from the node, which ends abandoned transactions. */
export function askedOf({ statements }: Work): Op | Step {
  const text = statements[0]?.sql ?? 'null';
  return text === 'ROLLBACK' ? { texts: [text], op: null } : (JSON.parse(text) as Op | Step);
}

function workOf(asked: Op | Step, transaction: boolean): Work {
  const statement = { sql: JSON.stringify(asked), positional: [], named: [] };
  return { statements: [statement], transaction, rows: false, format: 1 };
}

/** Whether clients do `op` as a transaction of several requests. */
export function isMultiRequest(op: Op): boolean {
  if (op.kind !== 'transfer' && op.kind !== 'append') return false;
  return hashText(JSON.stringify(op)) % 100 >= 85;
}
