import assert from 'node:assert/strict';
import { test } from 'node:test';

import { below, hexadecimal, Sfc32 } from '../../base/pure/prng.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import { FIRST_DIGEST, NO_BODY, runIn } from './entry.ts';
import { KeptReplies } from './kept-replies.ts';
import { factsOf, stateOf } from './metadata.ts';
import {
  type Ancestry,
  ancestryOf,
  ancestryUpTo,
  contains,
  EARLIER_RUNS_MAX,
  NO_RUNS,
  runsAfter,
  runsUpTo,
  sharedAncestry,
} from './runs.ts';
import { FIRST_STATE, type RunSource, Sequence, type State } from './sequence.ts';

/** All entries have the same content and time, so only their runs tell two pasts apart. */
const FIELDS = {
  begins: true,
  ends: true,
  holds: false,
  clockMs: 7,
  settings: 1,
  replies: [],
  rows: null,
  newHeader: null,
};

/** A state lists its first run, its own, and those that precede its own. */
const LISTED_MAX = EARLIER_RUNS_MAX + 2;

/** A committed state. `digests` has its own and all earlier ones, and `runs` counts its runs. */
interface Reached {
  readonly state: State;
  readonly ancestry: Ancestry;
  readonly digests: ReadonlySet<string>;
  readonly runs: number;
}

/** Three nodes with one log. It remembers each committed state of each past. */
class Cluster {
  readonly reached: Reached[] = [
    { state: FIRST_STATE, ancestry: [], digests: new Set([FIRST_DIGEST]), runs: 0 },
  ];
  /** Whether all nodes have a release with runs. */
  isUpgraded = true;
  readonly #random: Sfc32;
  readonly #nodes: { source: RunSource; sequence: Sequence }[];
  #present = this.reached[0];
  #leader = 0;
  #uncommitted: Entry[] = [];
  #lastIndex = 0;

  constructor(seed: number) {
    this.#random = new Sfc32(seed, 0);
    this.#nodes = [0, 1, 2].map(() => this.#load(this.#newProcess()));
  }

  draw(bound: number): number {
    return below(this.#random, bound);
  }

  write(): void {
    const { sequence } = this.#nodes[this.#leader];
    const data = sequence.make(NO_BODY, FIELDS);
    const index = ++this.#lastIndex;
    sequence.added(index);
    this.#uncommitted.push({ index, term: 1, kind: 'normal', data });
  }

  commit(count = this.#uncommitted.length): void {
    for (const entry of this.#uncommitted.splice(0, count)) {
      for (const { sequence } of this.#nodes) sequence.take(entry);
      const [ancestry, ...others] = this.#nodes.map(({ sequence }) => ancestryOf(sequence.last));
      assert.deepEqual(others, [ancestry, ancestry], 'The nodes agree');
      const state = this.#nodes[0].sequence.last;
      const digests = new Set(this.#present.digests).add(state.digest);
      const runs = this.#present.runs + Number(runIn(entry.data) !== undefined);
      this.#present = { state, ancestry, digests, runs };
      this.reached.push(this.#present);
    }
  }

  /** The new leader has `kept` of the uncommitted entries. The others are truncated. */
  elect(leader: number, kept = this.draw(this.#uncommitted.length + 1)): void {
    this.#nodes[this.#leader].sequence.follow();
    const [firstLost] = this.#uncommitted.splice(kept);
    this.commit();
    // The no-op entry of the new leader takes an index.
    this.#lastIndex = firstLost?.index ?? this.#lastIndex + 1;
    this.#leader = leader;
  }

  /** Loads a node from its checkpoint. After a sleep, its process is the same. */
  reload(node: number, cause: 'sleep' | 'restart'): void {
    if (node === this.#leader) this.elect(node);
    const source = cause === 'sleep' ? this.#nodes[node].source : this.#newProcess();
    this.#nodes[node] = this.#load(source);
  }

  /** Gives all disks a state of any past. Its log indexes are then used again. */
  setBack(to: Reached): void {
    this.#present = to;
    this.#uncommitted = [];
    this.#lastIndex = to.state.index + this.draw(2);
    for (const node of this.#nodes.keys()) this.#nodes[node] = this.#load(this.#newProcess());
  }

  #newProcess(): RunSource {
    const drawId = (): string => hexadecimal(this.#random, 16);
    return { lastDigest: null, isSupported: () => this.isUpgraded, drawId };
  }

  #load(source: RunSource): { source: RunSource; sequence: Sequence } {
    const { state } = this.#present;
    const { start } = stateOf({ index: state.index, ...factsOf(state, new KeptReplies()) });
    return { source, sequence: new Sequence(start, source) };
  }
}

/** Every fourth seed has long pasts, and every third begins on a release without runs. */
function statesOf(seed: number): readonly Reached[] {
  const cluster = new Cluster(seed);
  const isLong = seed % 4 === 0;
  for (let step = 0; step < (isLong ? 450 : 200); step++) {
    cluster.isUpgraded = seed % 3 !== 0 || step >= 40;
    const { reached } = cluster;
    const event = cluster.draw(20);
    const back = cluster.draw(isLong ? Math.min(4, reached.length) : reached.length);
    if (event < 8) cluster.write();
    else if (event < 12) cluster.commit(1 + cluster.draw(3));
    else if (event < 16) cluster.elect(cluster.draw(3));
    else if (event < 19) cluster.reload(cluster.draw(3), event === 16 ? 'sleep' : 'restart');
    else cluster.setBack(reached[reached.length - 1 - back]);
    if (isLong && event >= 12) cluster.write();
    if (isLong && event >= 12) cluster.commit();
  }
  return cluster.reached;
}

const SEEDS = Array.from({ length: 12 }, (_, at) => at + 1).map((seed) => ({
  seed,
  states: statesOf(seed),
}));

function isPrefix(earlier: Reached, later: Reached): boolean {
  return later.digests.has(earlier.state.digest);
}

function namesOf(seed: number, ...states: Reached[]): string {
  return `seed ${seed}: ${states.map(({ ancestry }) => JSON.stringify(ancestry)).join(' and ')}`;
}

test('contains() holds only for a prefix of the log, and for each while no run is dropped', () => {
  const met = { prefix: 0, otherPast: 0, dropped: 0, withoutRun: 0 };
  for (const { seed, states } of SEEDS)
    for (const later of states)
      for (const earlier of states) {
        const isFound = contains(later.ancestry, earlier.ancestry);
        // The state before the first run takes a place in the list too.
        const isListed = later.runs + Number(seed % 3 === 0) <= LISTED_MAX;
        const isKnown = isListed && earlier.state.runs.id !== null;
        if (!isPrefix(earlier, later)) {
          if (isFound) assert.fail(`Another past is contained, ${namesOf(seed, later, earlier)}`);
          if (earlier.state.index <= later.state.index) met.otherPast++;
        } else if (isFound) met.prefix++;
        else if (isKnown) assert.fail(`A prefix is missed, ${namesOf(seed, later, earlier)}`);
        else met[isListed ? 'withoutRun' : 'dropped']++;
      }
  for (const [kind, count] of Object.entries(met)) assert(count > 100, `${count} times ${kind}`);
});

test('ancestryUpTo() and sharedAncestry() never name a state that a log lacks', () => {
  for (const { seed, states } of SEEDS) {
    const random = new Sfc32(seed, 1);
    const draw = (): Reached => states[below(random, states.length)];
    for (let round = 0; round < 2000; round++) {
      const [one, other, third] = [draw(), draw(), draw()];
      const named = ancestryUpTo(one.ancestry, other.state.index);
      if (isPrefix(other, one) && contains(third.ancestry, named) && !isPrefix(other, third))
        assert.fail(namesOf(seed, one, other, third));
      const [, index = 0] = sharedAncestry(one.ancestry, other.ancestry).at(-1) ?? [];
      const isShared = isPrefix(third, one) && third.state.index <= index;
      // Without runs, two pasts may have one digest at different indexes.
      if (isShared && third.state.runs.id !== null && !isPrefix(third, other))
        assert.fail(namesOf(seed, one, other, third));
    }
  }
});

test('a leader continues a run only from the entry that its process has written last', () => {
  const cases: [name: string, between: (cluster: Cluster) => void, runs: number][] = [
    ['nothing', () => {}, 1],
    ['its own election', (cluster) => cluster.elect(0), 1],
    ['a sleep', (cluster) => cluster.reload(0, 'sleep'), 1],
    ['the restart of a follower', (cluster) => cluster.reload(1, 'restart'), 1],
    ['a leader that has written nothing', (cluster) => [1, 0].map((to) => cluster.elect(to)), 1],
    ['its restart', (cluster) => cluster.reload(0, 'restart'), 2],
    ['another leader', (cluster) => cluster.elect(1), 2],
    ['a set-back to the same state', (cluster) => cluster.setBack(cluster.reached[1]), 2],
    [
      'a truncated entry',
      (cluster) => {
        cluster.write();
        cluster.elect(0, 0);
      },
      2,
    ],
  ];
  for (const [name, between, runs] of cases) {
    const cluster = new Cluster(1);
    cluster.write();
    cluster.commit();
    between(cluster);
    cluster.write();
    cluster.commit();
    assert.equal(cluster.reached.at(-1)?.ancestry.length, runs, name);
  }
});

test('the first run waits for the upgrade, and contains the last state before it', () => {
  const cluster = new Cluster(1);
  for (const isUpgraded of [false, false, true]) {
    cluster.isUpgraded = isUpgraded;
    cluster.write();
    cluster.commit();
  }
  const [, first, second, third] = cluster.reached;
  assert.deepEqual(second.state.runs, NO_RUNS);
  assert.deepEqual(third.state.runs.earlier, [[second.state.digest.slice(0, 16), 2]]);
  assert.equal(contains(third.ancestry, second.ancestry), true);
  assert.equal(contains(third.ancestry, first.ancestry), false, 'Unknown means no');
});

test('the first run waits until the entry before it has its index', () => {
  let isSupported = false;
  const source = { lastDigest: null, isSupported: () => isSupported, drawId: () => 'a'.repeat(16) };
  const leader = new Sequence(FIRST_STATE, source);
  leader.make(NO_BODY, FIELDS);
  isSupported = true;
  assert.equal(runIn(leader.make(NO_BODY, FIELDS)), undefined);
  leader.added(4);
  leader.added(5);
  assert.equal(runIn(leader.make(NO_BODY, FIELDS)), 'a'.repeat(16));
  assert.equal(leader.tip.runs.earlier[0]?.[1], 5);
});

test('runsAfter() keeps the first run and the last 64', () => {
  const ancestry: Ancestry = Array.from({ length: 70 }, (_, at) => [`run ${at}`, at]);
  assert.deepEqual(runsAfter(ancestry, 'new'), {
    earlier: [ancestry[0], ...ancestry.slice(6)],
    id: 'new',
  });
  assert.deepEqual(runsAfter(ancestry.slice(0, 65), null).earlier, ancestry.slice(0, 65));
});

test('runsUpTo() gives the runs of an earlier state', () => {
  const [a, b] = [['a', 3] as const, ['b', 7] as const];
  const runs = { earlier: [a, b], id: 'c' };
  assert.deepEqual(runsUpTo(runs, 3), { earlier: [], id: 'a' });
  assert.deepEqual(runsUpTo(runs, 7), { earlier: [a], id: 'b' });
  assert.deepEqual(runsUpTo(runs, 8), runs);
});
