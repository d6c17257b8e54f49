import type { ErrorCode } from '../../src/base/pure/errors.ts';
import { type Draw, STREAM } from '../common/random.ts';
import type { Request } from './client-port.ts';
import type { Cluster } from './cluster.ts';
import type { SimulatedGroup } from './group.ts';
import { History, type Level, type Record } from './history.ts';
import { ACCOUNTS, isRead, type Op } from './model.ts';
import type { Participant } from './participant.ts';

/** Errors that guarantee that the operation had no effect. */
const NOTHING_DONE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'invalid-request',
  'too-large',
  'overloaded',
  'not-leader',
  'no-leader',
  'unavailable',
  'timeout',
  'superseded',
  'transaction-ended',
  'stale-read',
  'stopping',
  'not-ready',
  'disk-full',
  'sql',
]);

/** The maximum number of attempts for a write with an idempotency key. */
const TRIES = 4;

/** How long a client keeps waiting after its request timeout. */
const GRACE_MS = 500;

/** Simulated clients. Each sends one request at a time to a random node and records the outcome. */
export class Workload {
  readonly history: History = new History();
  readonly group: SimulatedGroup;
  readonly #cluster: Cluster;
  #stopped = false;
  #waiting = 0;

  constructor(cluster: Cluster, group: SimulatedGroup) {
    this.#cluster = cluster;
    this.group = group;
  }

  /** The number of operations in progress. */
  get waiting(): number {
    return this.#waiting;
  }

  start(): void {
    const { setup, randomness } = this.#cluster;
    for (let client = 0; client < setup.clients; client++) {
      this.#think(client, randomness.stream(STREAM.client, this.group.id * 64 + client), 0);
    }
  }

  /** Stops starting new operations. */
  stop(): void {
    this.#stopped = true;
  }

  #think(client: number, draw: Draw, round: number): void {
    const { events, setup } = this.#cluster;
    const { restFromMs = null, safetyMs } = setup;
    let at = events.now + draw.exponential(setup.thinkMs);
    if (restFromMs !== null && at > restFromMs && at < safetyMs) at += safetyMs - restFromMs;
    events.at(at, null, () => {
      if (!this.#stopped) this.#act(client, draw, round + 1);
    });
  }

  #act(client: number, draw: Draw, round: number): void {
    const { events, setup } = this.#cluster;
    const { participants } = this.group;
    const op = this.#drawOperation(draw, client * 1_000_000 + round);
    const drawn = levelOf(op, draw);
    // With chain replication, a `weak` read is served as a `linearizable` read.
    const level = drawn === 'weak' && this.group.chain !== null ? 'linearizable' : drawn;
    const participant = participants[draw.below(participants.length)];
    const timeoutMs = draw.pick([500, 2000, 4000]);
    const freshnessMs = draw.pick([0, 0, setup.electionTimeoutMs, 100]);
    if (participant === undefined || participant.client === null) {
      this.#think(client, draw, round);
      return;
    }
    const record = this.history.call({
      client,
      op,
      level,
      node: participant.number,
      calledAt: events.now,
    });
    const isFreshnessStrict = round % 2 === 0;
    // A node's simulated clock may run at half speed. The node can then return data that is twice
    // as old as `freshnessMs` allows.
    if (level === 'none' && freshnessMs > 0 && (isFreshnessStrict || this.group.chain !== null))
      record.seesWritesBefore = events.now - 2 * freshnessMs;
    this.#waiting++;
    const isRepeatable = setup.machine === 'sqlite' && level === 'write' && client % 2 === 0;
    const name = { client: `c${client}`, number: round, received: round, since: 0, digest: '' };
    const key = isRepeatable ? name : null;
    this.#ask(
      record,
      participant,
      { request: { op, level, timeoutMs, freshnessMs, isFreshnessStrict, key }, left: TRIES - 1 },
      () => {
        this.#waiting--;
        this.#think(client, draw, round);
      },
    );
  }

  /** Sends a request to a node. Calls `done` when it completes or the client gives up. */
  #ask(
    record: Record,
    participant: Participant,
    { request, left }: { readonly request: Request; readonly left: number },
    done: () => void,
  ): void {
    const { events, count } = this.#cluster;
    const { watch } = this.group;
    const { number, lifetime, client: port } = participant;
    const { level } = record;
    let isOver = port === null;
    const end = (): boolean => {
      const isFirst = !isOver;
      isOver = true;
      return isFirst;
    };
    const lose = (): void => {
      const next =
        this.group.participants[
          (this.group.participants.indexOf(participant) + 1) % this.group.participants.length
        ];
      if (request.key !== null && left > 0 && next !== undefined) {
        count('repeatedWrites');
        this.#ask(record, next, { request, left: left - 1 }, done);
        return;
      }
      if (isRead(record.op)) this.history.fail(record, events.now);
      else this.#lose(record);
      done();
    };
    // The process may crash without responding, so the client has its own timeout.
    events.at(events.now + request.timeoutMs + GRACE_MS, null, () => {
      if (port === null || end()) lose();
    });
    port?.ask(request, (answer) => {
      // The simulated process may still be blocked in a disk call. Deliver the response when that
      // call ends, unless the process crashes first.
      watch.when(lifetime, () => {
        if (!end()) return;
        // A failed retry does not prove that the earlier attempts had no effect.
        const isLater = left < TRIES - 1;
        if (!answer.ok && request.key !== null) {
          if (isLater || answer.error.code === 'unknown-outcome') {
            lose();
            return;
          }
        }
        if (answer.ok) {
          this.history.succeed(record, { at: events.now, ...answer });
          this.#countAnswer(participant, level, answer.here);
          if (level === 'linearizable' && participant.holdsLease()) count('leaseReads');
        } else this.#onError(record, answer.error.code);
        this.#cluster.trace(number, 'cl', show(record));
        done();
      });
    });
  }

  #onError(record: Record, code: ErrorCode): void {
    const { count, events } = this.#cluster;
    if (code === 'superseded') count('superseded');
    if (code === 'stale-read') count('staleReadsRefused');
    if (code === 'corrupt') count('damagedReadsRefused');
    if (isRead(record.op) || NOTHING_DONE.has(code)) this.history.fail(record, events.now);
    else this.#lose(record);
  }

  #lose(record: Record): void {
    this.#cluster.count('unknownOutcomes');
    this.history.lose(record);
  }

  #countAnswer({ replica }: Participant, level: Level, here: boolean): void {
    const { count } = this.#cluster;
    if (level === 'write' && !here) count('writesForwarded');
    if (level === 'linearizable' && here && replica?.isLeader === false) count('followerReads');
    if (level === 'strong') count('strongReads');
    if (level === 'none') count('staleReads');
  }

  #drawOperation(draw: Draw, unique: number): Op {
    const key = `k${draw.below(this.#cluster.setup.keys)}`;
    switch (draw.below(10)) {
      case 0:
      case 1:
        return { kind: 'write', key, value: unique };
      case 2:
        return { kind: 'cas', key, expect: this.#recent(draw, key), value: unique };
      case 3:
        return { kind: 'append', key, value: unique };
      case 4:
        return { kind: 'insert', value: unique };
      case 5:
        return {
          kind: 'transfer',
          from: draw.below(ACCOUNTS),
          to: draw.below(ACCOUNTS),
          amount: draw.between(1, 40),
        };
      case 6:
        return { kind: 'list', key };
      case 7:
        return draw.percent(50) ? { kind: 'count' } : { kind: 'total' };
      default:
        return { kind: 'read', key };
    }
  }

  /** Picks a recently written value, so that a compare-and-set is likely to succeed. */
  #recent(draw: Draw, key: string): number {
    const { records } = this.history;
    for (let at = records.length - 1; at >= Math.max(0, records.length - 30); at--) {
      const { op } = records[at] as Record;
      if (op.kind === 'write' && op.key === key && draw.percent(70)) return op.value;
    }
    return 0;
  }
}

function levelOf(op: Op, draw: Draw): Level {
  if (!isRead(op)) return 'write';
  return draw.pick(['linearizable', 'linearizable', 'linearizable', 'strong', 'weak', 'none']);
}

function show({ client, op, level, outcome, result, index }: Record): string {
  const response = `${outcome} ${JSON.stringify(result)} @${index}`;
  return `client ${client} ${JSON.stringify(op)} ${level}: ${response}`;
}
