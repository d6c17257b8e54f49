/**
 * Makes requests on the main thread run out of their budget at any step or page read. A request
 * must then continue on a worker thread, with the same results and effects.
 */

import { below, type Random } from '../../src/base/pure/prng.ts';
import { SharedSqlite } from '../../src/database/state/shared-sqlite.ts';
import { TimeLimitedBase } from '../../src/database/state/time-limited-base.ts';
import { OverBudget, Watch } from '../../src/sqlite/execute/watch.ts';
import { Connection } from '../../src/sqlite/wasm/connection.ts';
import type { VirtualFile } from '../../src/sqlite/wasm/files.ts';

/** Where a request gives up. */
export type GiveUp = 'step' | 'page read';

/** Options of `shortenBudgets`. */
export interface BudgetOptions {
  /** The share of requests that get a short budget. Some end before it is spent. */
  readonly percent: number;
  readonly random: () => Random;
  readonly onGiveUp: (at: GiveUp) => void;
}

/** The short budget of the request that is running. */
interface ShortBudget {
  readonly base: TimeLimitedBase;
  readonly at: GiveUp;
  /** How many steps or reads still succeed. */
  left: number;
  /** Whether later reads succeed, as those of cached pages do. */
  readonly failsOnce: boolean;
}

/** A budget has up to two to the power of this many steps or reads. Small ones are more likely. */
const BITS_MAX: Readonly<Record<GiveUp, number>> = { step: 8, 'page read': 4 };

/** Applies to the connections that are made from now on. Returns a function that ends it. */
export function shortenBudgets({ percent, random, onGiveUp }: BudgetOptions): () => void {
  let short: ShortBudget | null = null;
  const spend = (budget: ShortBudget): boolean => {
    const left = budget.left--;
    if (left === 0) onGiveUp(budget.at);
    return budget.failsOnce ? left === 0 : left <= 0;
  };
  const onRead = (): void => {
    if (short?.at !== 'page read' || !spend(short)) return;
    short.base.isSpent = true;
    throw new OverBudget();
  };
  const undos = [
    wrap(TimeLimitedBase.prototype, 'setLimit', (base, call) => {
      short = below(random(), 100) < percent ? drawBudget(base, random()) : null;
      call();
    }),
    wrap(TimeLimitedBase.prototype, 'clearLimit', (_base, call) => {
      short = null;
      call();
    }),
    ...watchSteps(
      () => short?.at === 'step',
      () => short !== null && spend(short),
    ),
    watchReads(() => short?.at === 'page read', onRead),
  ];
  return () => {
    for (const undo of undos) undo();
  };
}

function drawBudget(base: TimeLimitedBase, random: Random): ShortBudget {
  const at = below(random, 2) === 0 ? 'step' : 'page read';
  const left = below(random, 2 << below(random, BITS_MAX[at]));
  return { base, at, left, failsOnce: at === 'page read' && below(random, 2) === 0 };
}

/** While `isWanted`, SQLite asks `isSpent` wherever it can be interrupted. */
function watchSteps(isWanted: () => boolean, isSpent: () => boolean): (() => void)[] {
  const stepping = new WeakSet<Watch>();
  return [
    wrap(Connection.prototype, 'setProgress', (_connection, call, [steps, ask]) => {
      call(isWanted() ? 1 : steps, ask);
    }),
    wrap(Watch.prototype, 'reset', (watch, call, [budget]) => {
      // A watch sets its interval only when a request is of another kind than the one before.
      if (stepping.delete(watch) || isWanted()) call(null);
      if (isWanted()) stepping.add(watch);
      call(budget);
    }),
    wrap(Watch.prototype, 'isOver', (watch, call) => {
      if (!isWanted()) return call();
      if (isSpent()) watch.giveUp();
      return call(1);
    }),
  ];
}

/** Calls `onRead` before each read of a database. While `isWanted`, a request has no cache. */
function watchReads(isWanted: () => boolean, onRead: () => void): () => void {
  const watched = (file: VirtualFile): VirtualFile => {
    const read = file.read.bind(file);
    file.read = (...where): number => {
      onRead();
      return read(...where);
    };
    return file;
  };
  return wrap(SharedSqlite.prototype, 'connectionsTo', (_sqlite, call, [openFile, options]) => {
    const connections = call((heap) => watched(openFile(heap)), options);
    let connection: Connection | null = null;
    return {
      open: (owner) => (connection = connections.open(owner)),
      used: (owner): void => {
        if (isWanted()) connection?.exec('PRAGMA shrink_memory');
        connections.used(owner);
      },
      closed: (owner): void => connections.closed(owner),
    };
  });
}

type Method = (...given: never[]) => unknown;

/** Replaces a method by `instead`. Without arguments, its `call` passes on the given ones. */
function wrap<T extends Record<Name, Method>, Name extends keyof T>(
  prototype: T,
  name: Name,
  instead: (
    self: T,
    call: (...other: Parameters<T[Name]> | []) => ReturnType<T[Name]>,
    given: Parameters<T[Name]>,
  ) => ReturnType<T[Name]>,
): () => void {
  const original = prototype[name];
  prototype[name] = function (this: T, ...given: Parameters<T[Name]>): unknown {
    const call = (...other: Parameters<T[Name]> | []): ReturnType<T[Name]> =>
      Reflect.apply(original, this, other.length > 0 ? other : given) as ReturnType<T[Name]>;
    return instead(this, call, given);
  } as unknown as T[Name];
  return () => {
    prototype[name] = original;
  };
}
