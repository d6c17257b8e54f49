import { setTimeout as pause } from 'node:timers/promises';

import type { connect } from '../../../src/sdk/remote/index.ts';
import { until } from '../../cluster/nodes.ts';
import type { FaultCluster } from '../../fault/cluster.ts';
import type { SmallDisk } from '../../fault/small-disk.ts';
import { isAcknowledged, write } from '../../fault/sql.ts';

/** The nodes that faults act on. Clients use a follower. */
export interface Scene {
  readonly cluster: FaultCluster;
  readonly disks: readonly SmallDisk[];
  readonly root: ReturnType<typeof connect>;
  readonly leader: number;
  readonly follower: number;
}

/** A column of the table. */
export interface Fault {
  readonly name: string;
  /** The SQL of the value that calls insert. Without it, no call writes. */
  readonly value?: string;
  /** Without it, no call reads. */
  readonly query?: string;
  /**
   * `refused`: each call fails, and stores nothing. `unknown`: each call fails, and may store its
   * row. `either`: a call may also succeed, because it comes late or tries again.
   */
  readonly outcome: 'success' | 'refused' | 'unknown' | 'either';
  /** What the error of a call must say. `errors.ts` has the exceptions. */
  readonly cause?: RegExp;
  /** The calls that this fault cannot reach. */
  readonly spares?: RegExp;
  readonly timeoutMs?: number;
  readonly minIndex?: number;
  /** Whether a call's connection breaks once, between the commit and its answer. */
  readonly losesAnswer?: true;
  /** Begins the fault, makes all calls, and ends it. */
  readonly around?: (scene: Scene, callAll: () => Promise<void>) => Promise<void>;
}

/** The nodes' limit for a request. */
export const BODY_BYTES_MAX = 65_536;

/** The shell discovers the nodes. */
const BYPASSES_RELAY = /^shell/;
/** This client computes a value itself, and sends the result. */
const SENDS_ROWS = /^@tursodatabase\/sync/;

const NO_CHANGE = 'UPDATE t SET id = id WHERE 0';
const READ = 'SELECT count(*) FROM t';
const ENDLESS = 'SELECT sum(value) FROM generate_series(1, 1000000000000)';
const OVERFLOW = 'abs(-9223372036854775807 - (value = 3000))';

/** The first shows that the calls work without a fault. */
export const FAULTS: readonly Fault[] = [
  { name: 'no fault', value: '1', query: READ, outcome: 'success' },
  {
    name: 'no permission',
    value: '1',
    outcome: 'refused',
    cause: /401|permission|via query operation/,
    around: async ({ cluster, root }, callAll) => {
      await root.users.set('*', { perms: ['query', 'backup', 'status', 'ready'] });
      await untilWrites(cluster, 'unauthorized');
      await callAll();
      await root.users.set('*', { perms: ['all'] });
    },
  },
  {
    name: 'stale read',
    query: READ,
    outcome: 'refused',
    cause: /stale read: this node has applied log entry \d+, but not yet 1000000/,
    timeoutMs: 1000,
    minIndex: 1_000_000,
    spares: BYPASSES_RELAY,
  },
  {
    name: 'error after many rows',
    query: `SELECT ${OVERFLOW}, hex(zeroblob(50)) FROM generate_series(1, 3000)`,
    outcome: 'refused',
    cause: /integer overflow/,
  },
  {
    name: 'statement timeout',
    value: `(${ENDLESS})`,
    query: ENDLESS,
    outcome: 'refused',
    cause: /timeout: (?:the request was )?stopped after 30 ms/,
    spares: SENDS_ROWS,
    around: withSetting('statementTimeoutMs', 30),
  },
  {
    name: 'size limit',
    value: 'zeroblob(2000000)',
    outcome: 'refused',
    cause: /has reached its size limit/,
    spares: SENDS_ROWS,
    around: withSetting('maxBytes', 1_048_576),
  },
  {
    name: 'request limit',
    value: `'${'x'.repeat(BODY_BYTES_MAX)}'`,
    outcome: 'refused',
    cause: /413|larger than|WebSocket|TooBig/,
  },
  {
    name: 'request timeout',
    value: '1',
    outcome: 'unknown',
    cause: /timed out while waiting for another write/,
    timeoutMs: 1000,
    around: ({ root }, callAll) => holdWriteLock(root, callAll),
  },
  { name: 'lost answer', value: '1', outcome: 'either', losesAnswer: true, spares: BYPASSES_RELAY },
  {
    name: 'full disk',
    value: '1',
    outcome: 'refused',
    cause: /the disk of (the leader|\S+) is full|whose disk is full/,
    timeoutMs: 3000,
    around: async ({ cluster, disks }, callAll) => {
      for (const disk of disks) disk.fill(8 * 1_048_576);
      for (const at of disks.keys())
        await until(
          'a full disk',
          async () => (await cluster.state(at))?.diskLow || pause(50, null),
        );
      await untilWrites(cluster, 'disk-full');
      await callAll();
      // A client may have given up on a request that is still on its way.
      await untilWrites(cluster, 'disk-full');
      for (const disk of disks) disk.free();
    },
  },
  {
    name: 'lost leader',
    value: '1',
    outcome: 'either',
    around: async ({ cluster, leader }, callAll) => {
      // The follower passes requests to the stopped leader until the election.
      cluster.signal(leader, 'SIGSTOP');
      const calling = callAll();
      await cluster.leader(...cluster.others(leader));
      await cluster.kill(leader);
      await calling;
      await cluster.restart(leader);
    },
  },
  {
    name: 'no majority',
    value: '1',
    query: READ,
    outcome: 'unknown',
    timeoutMs: 1000,
    around: async ({ cluster, follower }, callAll) => {
      await cluster.kill(...cluster.others(follower));
      await callAll();
      await cluster.restart(...cluster.others(follower));
    },
  },
];

/** Waits until a write through each node fails with `code`, or succeeds if that is null. */
export async function untilWrites(cluster: FaultCluster, code: string | null): Promise<void> {
  for (const url of cluster.urls) {
    const look = async (): Promise<true | null> => {
      const answer = await write(url, [NO_CHANGE]);
      return (code === null ? isAcknowledged(answer) : answer.code === code) || pause(50, null);
    };
    await until(`writes to end with ${code ?? 'success'}`, look, 60_000);
  }
}

function withSetting(name: string, value: number): NonNullable<Fault['around']> {
  return async ({ root }, callAll) => {
    await root.databases.configure('main', { [name]: value });
    await callAll();
    await root.databases.configure('main', { [name]: 0 });
  };
}

function holdWriteLock(root: Scene['root'], during: () => Promise<void>): Promise<void> {
  return root.transaction(async (transaction) => {
    await transaction.execute(NO_CHANGE);
    const ended = during().then(() => true);
    while (!(await Promise.race([ended, pause(200, false)]))) await transaction.execute(NO_CHANGE);
  });
}
