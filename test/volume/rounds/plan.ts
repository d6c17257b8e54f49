/** What happens in one round. Its seed decides that, but not how the nodes' timing meets it. */

import { type Draw, Randomness, STREAM } from '../../../sim/common/random.ts';
import type { Route } from '../bulk-writer.ts';
import { ALL } from '../small-site.ts';

const WORK_KINDS = [
  'commit',
  'commit',
  'commit',
  'vacuum',
  'file',
  'load',
  'fork',
  'backup',
] as const;

/** One call of a user. */
export interface Work {
  readonly kind: (typeof WORK_KINDS)[number];
  /** Whose data a commit, a vacuum, a fork or a backup has. */
  readonly route: Route;
  /** The size of a commit, a file or a load. */
  readonly mebibytes: number;
  /** The machine that gets a request. */
  readonly via: number;
  readonly afterMs: number;
}

/** What happens to the machines meanwhile. */
export type Mishap =
  /** Another program takes or frees room. */
  | { readonly kind: 'room'; readonly victims: readonly number[]; readonly leftMib: number }
  /** The node gets a signal. It starts again at once, or when all mishaps are over. */
  | {
      readonly kind: 'end';
      readonly at: number;
      readonly signal: 'SIGKILL' | 'SIGTERM';
      readonly isBackAtOnce: boolean;
    }
  | { readonly kind: 'transfer'; readonly to: number };

/** A mishap comes when the files of `watched` have grown by `afterMib`, or after `afterMs`. */
export interface TimedMishap {
  readonly mishap: Mishap;
  readonly watched: number;
  readonly afterMib: number;
  readonly afterMs: number;
}

/** The remedies of `docs/guide/disk-full.md`. */
const WAYS_OUT = [
  'enlarge all',
  'enlarge a majority',
  'enlarge a majority',
  'drop a database',
  'drop a table',
  'delete a file',
] as const;

/** One of `WAYS_OUT`. */
export type WayOut = (typeof WAYS_OUT)[number];

/** One round. */
export interface RoundPlan {
  readonly seed: number;
  readonly journalMode: 'WAL' | 'DELETE';
  /** The free space of each machine when the work begins. */
  readonly startMib: readonly number[];
  readonly work: readonly Work[];
  readonly mishaps: readonly TimedMishap[];
  /** The free space of each machine after the mishaps. */
  readonly endMib: readonly number[];
  /** The nodes that are then killed, and start on those disks. */
  readonly restarted: readonly number[];
  readonly wayOut: WayOut;
}

/** `hosts` are the machines with data. */
export function planOf(seed: number, hosts: readonly number[]): RoundPlan {
  const draw = new Randomness(seed).stream(STREAM.plan, 0);
  const wayOut = draw.pick(WAYS_OUT);
  const isDeletion = !wayOut.startsWith('enlarge');
  return {
    seed,
    journalMode: draw.pick(['WAL', 'WAL', 'DELETE'] as const),
    startMib: ALL.map(() => draw.between(100, 500)),
    work: Array.from({ length: draw.between(3, 7) }, () => drawWork(draw, hosts)),
    mishaps: Array.from({ length: draw.between(3, 8) }, () => ({
      mishap: drawMishap(draw),
      watched: draw.pick(ALL),
      afterMib: draw.between(1, 16),
      afterMs: draw.below(600),
    })),
    // The manual promises the space of deleted data only on a disk that refuses all writes.
    endMib: ALL.map(() => (isDeletion ? draw.below(2) * draw.below(16) : drawLevel(draw))),
    restarted: ALL.filter(() => draw.percent(25)),
    wayOut,
  };
}

function drawWork(draw: Draw, hosts: readonly number[]): Work {
  return {
    kind: draw.pick(WORK_KINDS),
    route: draw.pick(['volume', 'sql'] as const),
    mebibytes: draw.pick([1, 3, 10, 20, 30]),
    via: draw.pick(hosts),
    afterMs: draw.below(800),
  };
}

function drawMishap(draw: Draw): Mishap {
  const at = draw.pick(ALL);
  if (draw.percent(70)) {
    const victims = draw.shuffle(ALL).slice(0, draw.between(1, ALL.length + 1));
    return { kind: 'room', victims, leftMib: drawLevel(draw) };
  }
  if (draw.percent(40)) return { kind: 'transfer', to: at };
  const signal = draw.pick(['SIGKILL', 'SIGKILL', 'SIGTERM'] as const);
  return { kind: 'end', at, signal, isBackAtOnce: draw.percent(50) };
}

/** Returns free space in MiB. Each level is possible, and the low ones are likely. */
function drawLevel(draw: Draw): number {
  return draw.below(draw.pick([1, 8, 70, 160, 400]));
}
