import { type Randomness, type Draw, STREAM } from '../common/random.ts';
import type { Crash, Fault, PartitionStyle, Setup, Target } from './plan.ts';

/** How faults of one kind are randomly generated. */
interface Kind {
  /**
   * The percentage of simulation runs that enable this kind of fault. Each run enables only some
   * kinds (swarm testing), because some bugs appear only after a long time without a certain fault.
   */
  readonly percent: number;
  /** The mean time between two faults of this kind, in milliseconds. */
  readonly everyMs: number;
  draw(draw: Draw, at: number, setup: Setup): Fault | readonly Fault[] | null;
}

/**
 * All fault kinds. Add new kinds at the end: a kind's position selects its random numbers, so
 * moving it would change the plans of existing seeds.
 */
const KINDS: readonly Kind[] = [
  {
    percent: 60,
    everyMs: 4000,
    draw: (draw, at, setup) => drawPartition(draw, at, setup),
  },
  {
    percent: 40,
    everyMs: 5000,
    draw: (draw, at, setup) => ({
      kind: 'isolate',
      at,
      forMs: draw.between(100, 4000),
      node: target(draw, setup),
      way: draw.pick(['both', 'both', 'send-only', 'receive-only'] as const),
    }),
  },
  {
    percent: 35,
    everyMs: 5000,
    draw: (draw, at) => ({
      kind: 'loss',
      at,
      forMs: draw.between(200, 5000),
      percent: draw.pick([1, 5, 20, 40]),
    }),
  },
  {
    percent: 35,
    everyMs: 5000,
    draw: (draw, at) => ({
      kind: 'duplicate',
      at,
      forMs: draw.between(200, 8000),
      percent: draw.pick([5, 20, 50]),
    }),
  },
  {
    percent: 40,
    everyMs: 5000,
    draw: (draw, at) => ({
      kind: 'reorder',
      at,
      forMs: draw.between(200, 8000),
      percent: draw.pick([5, 30, 80]),
      maxMs: draw.pick([5, 50, 500, 2000]),
    }),
  },
  {
    percent: 30,
    everyMs: 4000,
    draw: (draw, at, setup) => ({
      kind: draw.pick(['slow-link', 'clog'] as const),
      at,
      forMs: draw.between(100, 4000),
      ...twoOf(draw, setup),
      extraMs: draw.pick([5, 50, 300]),
    }),
  },
  {
    percent: 30,
    everyMs: 2000,
    draw: (draw, at, setup) => {
      const { from, to } = twoOf(draw, setup);
      return { kind: 'reset', at, a: from, b: to };
    },
  },
  {
    percent: 55,
    everyMs: 3000,
    draw: (draw, at, setup) => crash(draw, at, { setup, how: 'process' }),
  },
  {
    percent: 55,
    everyMs: 3000,
    draw: (draw, at, setup) => crash(draw, at, { setup, how: 'machine' }),
  },
  {
    percent: 35,
    everyMs: 9000,
    draw: (draw, at) => ({
      kind: 'power-loss',
      at,
      downMs: draw.between(10, 2000),
      spreadMs: draw.pick([0, 0, 20, 1000]),
      midSync: draw.percent(70),
    }),
  },
  {
    percent: 15,
    everyMs: 15_000,
    draw: (draw, at) => ({
      kind: 'rolling-restart',
      at,
      everyMs: draw.between(300, 2000),
      downMs: draw.between(10, 1000),
    }),
  },
  {
    percent: 40,
    everyMs: 4000,
    draw: (draw, at, setup) => ({
      kind: 'pause',
      at,
      node: target(draw, setup),
      forMs: draw.pick([50, 400, 1500, 4000]),
    }),
  },
  {
    percent: 25,
    everyMs: 8000,
    draw: (draw, at, setup) => ({
      kind: 'clock-rate',
      at,
      node: draw.below(setup.nodes),
      forMs: draw.between(1000, 8000),
      // `percent` is the speed of the node's clock. Leases, which chain replication also uses,
      // tolerate at most 5% clock drift. Larger drift is therefore tested only without leases.
      percent:
        setup.leases || setup.chain !== undefined
          ? draw.between(98, 103)
          : draw.pick([50, 80, 120, 200]),
    }),
  },
  {
    percent: 25,
    everyMs: 6000,
    draw: (draw, at, setup) => ({
      kind: 'calendar',
      at,
      node: draw.below(setup.nodes),
      jumpMs: draw.pick([-3_600_000, -1000, 1000, 86_400_000]),
    }),
  },
  {
    percent: 30,
    everyMs: 6000,
    draw: (draw, at, setup) => ({
      kind: 'disk-slow',
      at,
      node: target(draw, setup),
      forMs: draw.between(500, 5000),
      factor: draw.pick([5, 30, 100]),
    }),
  },
  {
    percent: 20,
    everyMs: 8000,
    draw: (draw, at, setup) => ({
      kind: 'disk-hang',
      at,
      node: target(draw, setup),
      forMs: draw.pick([100, 1000, 4000]),
    }),
  },
  {
    percent: 20,
    everyMs: 9000,
    draw: (draw, at, setup) => ({
      kind: 'disk-full',
      at,
      node: draw.below(setup.nodes),
      forMs: draw.between(500, 5000),
    }),
  },
  {
    percent: 25,
    everyMs: 8000,
    draw: (draw, at, setup) => ({
      kind: 'disk-error',
      at,
      node: target(draw, setup),
      operation: draw.pick(['sync', 'sync', 'write', 'directory'] as const),
    }),
  },
  {
    percent: 20,
    everyMs: 6000,
    draw: (draw, at, setup) => drawCorruption(draw, at, setup),
  },
  {
    percent: 35,
    everyMs: 2500,
    draw: (draw, at, setup) => ({
      kind: 'transfer',
      at,
      to: draw.percent(50) ? null : draw.below(setup.nodes),
    }),
  },
  {
    percent: 45,
    everyMs: 6000,
    draw: (draw, at, setup) =>
      setup.spares === 0 ? null : { kind: 'add', at, node: setup.nodes + draw.below(setup.spares) },
  },
  {
    percent: 30,
    everyMs: 8000,
    draw: (draw, at, setup) =>
      setup.nodes + setup.spares < 4 ? null : { kind: 'remove', at, node: target(draw, setup) },
  },
  {
    percent: 10,
    everyMs: 15_000,
    draw: (draw, at, setup) =>
      setup.nodes < 3
        ? null
        : { kind: 'wipe', at, node: faultyNode(setup), downMs: draw.between(10, 1000) },
  },
  {
    percent: 25,
    everyMs: 2000,
    draw: (draw, at, setup) => ({ kind: 'compact', at, node: target(draw, setup) }),
  },
  {
    percent: 35,
    everyMs: 3000,
    draw: (draw, at, setup) =>
      setup.nodes < 3
        ? null
        : {
            kind: 'reconfigure',
            at,
            node: draw.below(setup.nodes),
            other: draw.below(setup.nodes + setup.spares),
          },
  },
  {
    percent: 30,
    everyMs: 6000,
    draw: (draw, at, setup) => drawLostWrites(draw, at, setup),
  },
  {
    percent: 30,
    everyMs: 7000,
    draw: (draw, at, setup) => drawDamage(draw, at, setup),
  },
  {
    percent: 40,
    everyMs: 4000,
    draw: (draw, at, setup) => ({
      kind: 'verify',
      at,
      node: target(draw, setup),
      forMs: draw.pick([300, 2000]),
    }),
  },
  {
    percent: 50,
    everyMs: 2000,
    draw: (draw, at, { chain, nodes }) => {
      const order = draw.shuffle(Array.from({ length: nodes }, (_, number) => number));
      return chain === undefined
        ? null
        : { kind: 'chain-order', at, order: order.slice(draw.below(nodes + 1)) };
    },
  },
];

/** Generates the random faults of a run, in time order. */
export function drawFaults(randomness: Randomness, setup: Setup): Fault[] {
  const faults: Fault[] = [];
  KINDS.forEach((kind, number) => {
    const draw = randomness.stream(STREAM.plan, number);
    if (!draw.percent(kind.percent)) return;
    let at = 1500 + draw.exponential(kind.everyMs);
    while (at < setup.safetyMs) {
      const fault = kind.draw(draw, Math.round(at), setup);
      const drawn = fault === null ? [] : [fault].flat();
      faults.push(...drawn.filter(({ at: when }) => when < setup.safetyMs));
      at += 50 + draw.exponential(kind.everyMs);
    }
  });
  return faults.sort((left, right) => left.at - right.at);
}

/** The only node whose disk may be corrupted or wiped, so that a majority keeps its data. */
function faultyNode(setup: Setup): number {
  return setup.nodes - 1;
}

function drawCorruption(draw: Draw, at: number, setup: Setup): Fault | null {
  // A group of one or two has no majority without the node whose disk is corrupted.
  if (setup.nodes < 3) return null;
  const how = draw.pick(['bit-flip', 'lost', 'misdirected'] as const);
  return { kind: 'disk-lies', at, node: faultyNode(setup), how };
}

/**
 * Generates faults that corrupt a database page on one node. The node is sometimes made leader
 * beforehand, and sometimes restarted afterwards.
 */
function drawDamage(draw: Draw, at: number, setup: Setup): readonly Fault[] | null {
  // A single node has no peer to recover from.
  if (setup.nodes < 2) return null;
  const node = faultyNode(setup);
  const restart: Fault = {
    kind: 'crash',
    at: at + 400 + draw.pick([1, 150, 250, 400, 700]),
    node,
    how: draw.pick(['process', 'machine'] as const),
    downMs: draw.pick([5, 500]),
    midSync: false,
  };
  return [
    ...(draw.percent(50) ? [{ kind: 'transfer' as const, at, to: node }] : []),
    // Force a checkpoint, so that there is a database file to corrupt.
    { kind: 'compact', at: at + 100, node },
    { kind: 'damage', at: at + 400, node },
    ...(draw.percent(40) ? [restart] : []),
  ];
}

/**
 * Generates the worst case for disk corruption in a group of three. One follower is isolated and
 * misses some entries. The other follower acknowledges those entries and then loses them. Then the
 * leader becomes unavailable, which leaves only the two followers to hold an election.
 */
function drawLostWrites(draw: Draw, at: number, setup: Setup): readonly Fault[] | null {
  if (setup.nodes !== 3) return null;
  const faulty = faultyNode(setup);
  const both = 'both' as const;
  const how = draw.pick(['lost', 'bit-flip', 'bit-flip'] as const);
  const corruption: readonly Fault[] = draw.percent(30)
    ? [{ kind: 'wipe', at: at + 1400, node: faulty, downMs: 20 }]
    : [
        { kind: 'disk-lies', at: at + 1390, node: faulty, how },
        { kind: 'disk-lies', at: at + 1391, node: faulty, how: 'bit-flip' },
        {
          kind: 'crash',
          at: at + 1400,
          node: faulty,
          how: 'machine',
          downMs: 20,
          midSync: false,
        },
      ];
  return [
    { kind: 'transfer', at, to: 0 },
    { kind: 'isolate', at: at + 500, node: 1, way: both, forMs: 930 },
    ...corruption,
    { kind: 'isolate', at: at + 1410, node: 0, way: both, forMs: 6000 },
  ];
}

function crash(
  draw: Draw,
  at: number,
  { setup, how }: { readonly setup: Setup; readonly how: Crash },
): Fault {
  const downMs = draw.pick([5, 50, 500, 3000]);
  const midSync = draw.percent(60);
  return { kind: 'crash', at, node: target(draw, setup), how, downMs, midSync };
}

function target(draw: Draw, setup: Setup): Target {
  if (setup.chain !== undefined && draw.percent(50))
    return draw.pick(['head', 'middle', 'tail'] as const);
  return draw.percent(40) ? 'leader' : draw.below(setup.nodes);
}

function twoOf(draw: Draw, setup: Setup): { readonly from: number; readonly to: number } {
  const from = draw.below(setup.nodes);
  const to = (from + 1 + draw.below(Math.max(1, setup.nodes - 1))) % setup.nodes;
  return { from, to };
}

function drawPartition(draw: Draw, at: number, setup: Setup): Fault {
  const style = draw.pick(['split', 'split', 'bridge', 'ring', 'one-way', 'random'] as const);
  const forMs = draw.pick([200, 1000, 3000, 6000]);
  const order = draw.shuffle(Array.from({ length: setup.nodes + setup.spares }, (_, i) => i));
  return { kind: 'partition', at, forMs, style, cuts: cutsOf(style, order, draw) };
}

function cutsOf(
  style: PartitionStyle,
  order: readonly number[],
  draw: Draw,
): readonly (readonly [number, number])[] {
  const half = 1 + draw.below(Math.max(1, order.length - 1));
  const cuts: [number, number][] = [];
  order.forEach((from, i) => {
    order.forEach((to, j) => {
      if (i !== j && isCut(style, { i, j, half, count: order.length }, draw)) cuts.push([from, to]);
    });
  });
  return cuts;
}

function isCut(
  style: PartitionStyle,
  at: { readonly i: number; readonly j: number; readonly half: number; readonly count: number },
  draw: Draw,
): boolean {
  const { i, j, half, count } = at;
  switch (style) {
    case 'split':
      return i < half !== j < half;
    case 'one-way':
      return i < half && j >= half;
    case 'bridge':
      // Split the nodes into two halves. Only the first node can reach both.
      return i !== 0 && j !== 0 && i <= count / 2 !== j <= count / 2;
    case 'ring': {
      // Each node reaches only its neighbours, so each sees a different majority.
      const distance = Math.min((i - j + count) % count, (j - i + count) % count);
      return distance > Math.max(1, Math.floor(count / 4));
    }
    case 'random':
      return draw.percent(30);
  }
}
