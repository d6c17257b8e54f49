import type { Chain } from '../../../src/replication/chain/chain.ts';
import type { Layout } from '../../../src/replication/chain/layout.ts';
import { onVersionReply } from '../../../src/replication/chain/reads.ts';
import type { ChainState } from '../../../src/replication/chain/state.ts';
import type { ChainCatalog } from '../../../src/replication/host/chains/record.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import type { Pending } from '../../../src/replication/replica/proposals.ts';
import type { Replica } from '../../../src/replication/replica/replica.ts';
import { cutOff, orders, powerOff, scenario, SILENT_REMOVALS } from '../chain/scenarios.ts';
import { chainStateOf } from '../internals.ts';
import type { Mutation } from '../mutations.ts';

const CUT_OFF = scenario([cutOff(2000, 'tail'), cutOff(4200, 'head')]);
const CRASHES = scenario([
  powerOff(2000, 'head'),
  powerOff(3200, 'middle'),
  powerOff(4400, 'tail'),
]);
const REORDERED = scenario(orders([0, 1, 2], [2, 1, 0], [0, 2, 1], [1, 0, 2], [2, 0, 1]));
const JOINS = scenario(orders([0, 1], [0, 1, 2], [0, 1], [0, 2, 1], [0, 1], [2, 0, 1]));
const DEPOSED = scenario([cutOff(2000, 'leader'), cutOff(4200, 'leader')], {
  chain: { minimum: 1 },
});

const BUGS: readonly Omit<Mutation, 'seeds'>[] = [
  {
    name: 'chain-endless-lease',
    what: 'a node that is cut off and removed keeps serving clean reads',
    ...CUT_OFF,
    ...eachTurn((state) => (state.confirmedMs = 1e12)),
  },
  {
    name: 'chain-old-tail-answers',
    what: 'version queries go to the original tail, even after it has moved in the chain',
    ...scenario(
      [
        ...orders([2, 0, 1]),
        { kind: 'slow-link', at: 1500, forMs: 4500, from: 1, to: 0, extraMs: 150 },
      ],
      { chain: { order: ['n1', 'n2', 'n3'] } },
    ),
    ...onCore((core, state) => {
      const { outbox } = state;
      const send = outbox.send.bind(outbox);
      outbox.send = (message) => {
        send(message.kind === 'version-query' ? { ...message, to: 'n3' } : message);
      };
      before(core, 'step', (message) => {
        if (message.kind === 'version-reply') onVersionReply(state, message);
        if (message.kind !== 'version-query' || state.isTail) return;
        const reply = { ...state.envelope(message.from), commit: state.commit };
        send({ ...message, ...reply, kind: 'version-reply' });
      });
    }),
  },
  {
    name: 'chain-no-fencing',
    what: 'the tail commits while a removed node may hold a lease',
    ...SILENT_REMOVALS,
    ...eachTurn(({ place }) => place?.unfenced.clear()),
  },
  {
    name: 'chain-no-retry',
    what: 'a member does not request a lost acknowledgement again',
    ...scenario([{ kind: 'loss', at: 2000, forMs: 4000, percent: 30 }], { uncommittedBytesMax: 1 }),
    ...eachTurn(({ place }) => {
      for (const link of place?.links.values() ?? []) link.retryAtMs &&= 1e12;
    }),
  },
  {
    name: 'chain-duplicate-truncates',
    what: 'a duplicate forward message removes later entries from the log',
    ...scenario([
      { kind: 'duplicate', at: 1500, forMs: 4500, percent: 50 },
      { kind: 'reorder', at: 1500, forMs: 4500, percent: 30, maxMs: 40 },
      { kind: 'reset', at: 3000, a: 0, b: 1 },
      { kind: 'reset', at: 4000, a: 1, b: 2 },
    ]),
    ...onCore((core, state) => {
      before(core, 'step', (message) => {
        const { place, log, commit, writes } = state;
        if (message.kind !== 'forward' || message.epoch !== state.epoch || place === null) return;
        const end = message.previous.index + message.entries.length;
        if (end < commit || end >= place.verified) return;
        log.truncate(end + 1);
        writes.entriesChanged(end + 1);
        place.verified = end;
        for (const link of place.links.values()) link.reset();
      });
    }),
  },
  {
    name: 'chain-blind-retry',
    what: 'writes that are under way when the head changes are sent to the next head',
    ...REORDERED,
    second: (replica) => {
      const open = new Set<Pending>();
      const propose = replica.propose.bind(replica);
      replica.propose = (pending) => {
        open.add(pending);
        propose({ ...pending, done: (outcome) => open.delete(pending) && pending.done(outcome) });
      };
      before(replica, 'drain', () => {
        for (const pending of replica.isLeader ? [] : open) {
          open.delete(pending);
          pending.done({ kind: 'refused', reason: 'not-leader', leader: null });
        }
      });
    },
  },
  {
    name: 'chain-serves-too-early',
    what: 'a new member answers reads before it has the first entry of its epoch',
    ...JOINS,
    ...onCore((core, state) => {
      // Let the node join the chain before it has caught up. Joining early is safe by itself. The
      // injected bug is that the node also serves reads while it is still behind.
      const report = core.report.bind(core);
      core.report = () => ({ ...report(), isCaughtUp: true });
      before(core, 'setLayout', (_layout, _cluster, now) => core.confirmLayout(now - 10));
      const get = (): unknown => {
        const { place } = state;
        return place?.predecessor === null && !state.isOfEpoch(place.verified) ? null : place;
      };
      Object.defineProperty(state, 'current', { get });
    }),
  },
  {
    name: 'chain-own-view',
    what: 'the second node makes itself the head when it loses contact with the head',
    ...CRASHES,
    ...onCore((core, state) => {
      before(core, 'connectionClosed', (peer) => {
        const { place, layout } = state;
        if (place?.predecessor !== peer || layout?.order[0]?.id !== peer) return;
        state.place = { ...place, predecessor: null, durableBefore: Infinity };
      });
    }),
  },
  {
    name: 'chain-reads-newest',
    what: 'a dirty read gets the newest version instead of the committed one',
    ...CRASHES,
    ...onCore((core, state) => {
      before(core, 'readIndex', () => (state.commit = state.current?.verified ?? state.commit));
    }),
  },
  {
    name: 'chain-always-clean',
    what: 'a dirty read gets the last clean version without querying the tail',
    ...CRASHES,
    ...eachTurn(({ reads }) => {
      for (const read of reads) read.query &&= { ...read.query, last: 0 };
    }),
  },
  {
    name: 'chain-tests-committed',
    what: 'test-and-set checks the committed version while a newer one is dirty',
    ...scenario([], { longPercent: 0 }),
    machine: (machine) => {
      const added = machine.added.bind(machine);
      machine.added = (index, data) => {
        added(index, data);
        machine.follow();
      };
      return machine;
    },
  },
  {
    name: 'chain-deposed-grants',
    what: 'a former leader of the catalog grants leases without asking a majority',
    ...DEPOSED,
    host: ({ chains }) => {
      const onOpened = chains.onOpened.bind(chains);
      chains.onOpened = (replica) => {
        let hasLed = false;
        const read: Replica['read'] = (deadline, done) => {
          hasLed ||= replica.isLeader;
          if (!hasLed) return replica.read(deadline, done);
          return replica.whenApplied(0, () => done({ kind: 'ready', index: 0 }));
        };
        const get = (target: Replica, name: keyof Replica): unknown =>
          name === 'read' ? read : target[name];
        onOpened(replica.group === CLUSTER_GROUP ? new Proxy(replica, { get }) : replica);
      };
    },
  },
  {
    name: 'chain-any-node-restarts',
    what: 'any node may restart a chain that has lost its last member',
    ...scenario([
      ...orders([0]),
      powerOff(3000, 0, 2000),
      { kind: 'chain-order', at: 3800, order: [] },
    ]),
    ...onCatalog((catalog, all) => withLayout(catalog, (layout) => ({ ...layout, complete: all }))),
  },
  {
    name: 'chain-only-tail-syncs',
    what: 'the tail commits entries that the other members have not synced yet',
    ...scenario(
      [
        { kind: 'disk-slow', at: 2000, node: 'head', forMs: 3000, factor: 30 },
        { kind: 'power-loss', at: 4000, downMs: 100, spreadMs: 200, midSync: true },
      ],
      { sync: 'background' },
    ),
    ...eachTurn(({ place, isTail }) => {
      if (isTail && place !== null) place.durableBefore = Infinity;
    }),
  },
  {
    name: 'chain-layout-in-memory',
    what: 'the coordinator uses a layout before the catalog has stored it',
    ...DEPOSED,
    host: ({ chains }) => {
      const follow = chains.follow.bind(chains);
      chains.follow = (catalog) => {
        const save: ChainCatalog['save'] = (layouts, done) => {
          catalog.save(layouts, done);
          for (const layout of layouts.values()) follow(withLayout(catalog, () => layout));
        };
        follow({ ...catalog, save });
      };
    },
  },
  {
    name: 'chain-version-reused',
    what: 'a restarted head keeps its epoch and reuses the version numbers of lost writes',
    ...scenario(
      [2000, 3000, 4000, 5000].flatMap((at) => [
        { kind: 'disk-hang', at: at - 200, node: 'head', forMs: 210 },
        { kind: 'crash', at, node: 'head', how: 'machine', downMs: 20, midSync: false },
      ]),
      { sync: 'background', clients: 8, longPercent: 0 },
    ),
    // A restart of the chain's first node normally creates a new version (epoch) of the chain's
    // layout. Prevent this by not saving any layout after epoch 2.
    ...onCatalog((catalog) => ({
      ...catalog,
      save: (layouts, done) => {
        if ([...layouts.values()].some(({ epoch }) => epoch > 2)) done();
        else catalog.save(layouts, done);
      },
    })),
    ...onCore((core, state) => {
      const { layout } = state;
      Object.assign(state, { restoredEpoch: 0, layout: null });
      if (layout !== null) core.setLayout(layout, state.config.members, state.now);
      before(core, 'takeEffects', () => {
        if (state.place?.predecessor === null) state.place.verified = state.log.last;
      });
    }),
  },
  {
    name: 'chain-short-commits',
    what: 'a chain commits entries although it has too few members',
    ...scenario(CRASHES.faults, { chain: { minimum: 3 } }),
    ...eachTurn((state) => (state.layout &&= { ...state.layout, minimum: 1 })),
  },
];

/**
 * Bugs that are injected into chain replication to check that the simulator detects them. Most have
 * occurred in other implementations (docs/internals/regressions.md).
 */
export const chainMutations: readonly Mutation[] = BUGS.map((bug) => ({ ...bug, seeds: 60 }));

function onCore(patch: (core: Chain, state: ChainState) => void): Pick<Mutation, 'second'> {
  return {
    second: ({ core }) => {
      if (core.protocol === 'chain') patch(core, chainStateOf(core));
    },
  };
}

function eachTurn(patch: (state: ChainState) => unknown): Pick<Mutation, 'second'> {
  return onCore((core, state) => before(core, 'takeEffects', () => patch(state)));
}

function onCatalog(
  patch: (catalog: ChainCatalog, all: Layout['order']) => ChainCatalog,
): Pick<Mutation, 'host'> {
  return {
    host: (host) => {
      const follow = host.chains.follow.bind(host.chains);
      host.chains.follow = (catalog) => {
        follow(
          patch(
            catalog,
            host.config.members.map(({ id, incarnation }) => ({ id, incarnation })),
          ),
        );
      };
    },
  };
}

function withLayout(catalog: ChainCatalog, change: (layout: Layout) => Layout): ChainCatalog {
  const records = [...catalog.records].map(([group, record]) => {
    return [group, { ...record, layout: record.layout && change(record.layout) }] as const;
  });
  return { ...catalog, records: new Map(records) };
}

/** Runs `first` before each call of a method. */
function before<Name extends string, Owner extends Record<Name, (...given: never[]) => unknown>>(
  owner: Owner,
  name: Name,
  first: (...given: Parameters<Owner[Name]>) => unknown,
): void {
  const method = owner[name];
  const mutated = (...given: Parameters<Owner[Name]>): unknown => {
    first(...given);
    return method.apply(owner, given);
  };
  Object.assign(owner, { [name]: mutated });
}
