/**
 * The reference model for client operations: a tiny database with registers, lists, a set of unique
 * numbers and bank accounts. All data is stored as named numbers, called cells. Simulated nodes can
 * use this model in place of SQLite. The checkers also use it, to compute the expected results from
 * the committed log.
 */
import { fold } from '../common/random.ts';

/** A client operation. Keys are short strings; values are unique within a run. */
export type Op =
  | { readonly kind: 'write'; readonly key: string; readonly value: number }
  /** Compare-and-set: sets `key` to `value` if its current value is `expect`. */
  | { readonly kind: 'cas'; readonly key: string; readonly expect: number; readonly value: number }
  | { readonly kind: 'append'; readonly key: string; readonly value: number }
  | { readonly kind: 'insert'; readonly value: number }
  | {
      readonly kind: 'transfer';
      readonly from: number;
      readonly to: number;
      readonly amount: number;
    }
  | { readonly kind: 'read'; readonly key: string }
  | { readonly kind: 'list'; readonly key: string }
  | { readonly kind: 'count' }
  | { readonly kind: 'total' };

/** The result of an operation: a value, a list, or whether it took effect. */
export type OpResult = number | boolean | null | readonly number[];

/** The number of accounts in the simulated bank, between which clients transfer money. */
export const ACCOUNTS = 5;
/** The initial balance of each account. */
export const BALANCE_AT_START = 100;

/**
 * Sizes of the filler data stored with inserts. The largest deliberately exceeds the smallest
 * journal file size that the simulator uses (8 KiB).
 */
const PADDING_BYTES = [0, 0, 0, 0, 700, 2500, 5000, 12_000];

/**
 * Returns how many bytes of padding to store with an inserted value. The size varies, so that power
 * losses interrupt writes of many different lengths.
 */
export function paddingOf(value: number): number {
  return PADDING_BYTES[fold(7, value) % PADDING_BYTES.length] ?? 0;
}

/** Whether `op` changes nothing. */
export function isRead(op: Op): boolean {
  return op.kind === 'read' || op.kind === 'list' || op.kind === 'count' || op.kind === 'total';
}

/** The key-value storage that operations run on. */
export interface Cells {
  get(cell: string): number | undefined;
  set(cell: string, value: number): void;
}

/** Runs `op` on `cells` and returns its result. The result is deterministic. */
export function runOp(cells: Cells, op: Op): OpResult {
  switch (op.kind) {
    case 'write':
      cells.set(`r/${op.key}`, op.value);
      return true;
    case 'cas':
      if ((cells.get(`r/${op.key}`) ?? 0) !== op.expect) return false;
      cells.set(`r/${op.key}`, op.value);
      return true;
    case 'append': {
      const length = cells.get(`n/${op.key}`) ?? 0;
      cells.set(`n/${op.key}`, length + 1);
      cells.set(`l/${op.key}/${length}`, op.value);
      return true;
    }
    case 'insert': {
      // Count the inserts of each value, to detect a write that ran twice (I11 in
      // sim/core/README.md).
      const times = cells.get(`i/${op.value}`) ?? 0;
      if (times === 0) cells.set('ids', (cells.get('ids') ?? 0) + 1);
      cells.set(`i/${op.value}`, times + 1);
      return true;
    }
    case 'transfer': {
      const held = balanceOf(cells, op.from);
      if (held < op.amount || op.from === op.to) return false;
      cells.set(`b/${op.from}`, held - op.amount);
      cells.set(`b/${op.to}`, balanceOf(cells, op.to) + op.amount);
      return true;
    }
    case 'read':
      return cells.get(`r/${op.key}`) ?? null;
    case 'list': {
      const list: number[] = [];
      const length = cells.get(`n/${op.key}`) ?? 0;
      while (list.length < length) list.push(cells.get(`l/${op.key}/${list.length}`) ?? 0);
      return list;
    }
    case 'count':
      return cells.get('ids') ?? 0;
    case 'total': {
      let total = 0;
      for (let account = 0; account < ACCOUNTS; account++) total += balanceOf(cells, account);
      return total;
    }
  }
}

/** The reference state, which the checkers use to compute expected results. */
export class Model {
  readonly #cells = new Map<string, number>();

  /** Applies `op` to the reference state and returns the expected result. */
  run(op: Op): OpResult {
    return runOp(this.#cells, op);
  }

  /** How often each value was inserted or appended. */
  times(): Map<number, number> {
    const times = new Map<number, number>();
    const add = (value: number, count: number): void => {
      times.set(value, (times.get(value) ?? 0) + count);
    };
    for (const [cell, value] of this.#cells) {
      if (cell.startsWith('i/')) add(Number(cell.slice(2)), value);
      else if (cell.startsWith('l/')) add(value, 1);
    }
    return times;
  }
}

/** Whether two results are the same. */
export function sameResult(left: OpResult, right: OpResult): boolean {
  if (Array.isArray(left) && Array.isArray(right)) {
    return left.length === right.length && left.every((value, i) => value === right[i]);
  }
  return left === right;
}

function balanceOf(cells: Cells, account: number): number {
  return cells.get(`b/${account}`) ?? BALANCE_AT_START;
}
