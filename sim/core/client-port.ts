/**
 * The client interface of a simulated node. It calls the production read and write paths directly,
 * without HTTP or any other client protocol.
 */
import { must } from '../../src/base/pure/assert.ts';
import { decodeText, encodeText } from '../../src/base/pure/bytes.ts';
import type { Clock } from '../../src/base/pure/clock.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import { Histogram } from '../../src/base/pure/histogram.ts';
import type { Random } from '../../src/base/pure/prng.ts';
import type { Settle } from '../../src/base/pure/settle.ts';
import { NO_DATA } from '../../src/database/requests/no-data.ts';
import type { TransactionLimits } from '../../src/database/requests/open-transactions.ts';
import { ReadService } from '../../src/database/requests/read.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import {
  Verification,
  type Verified,
  type VerifyRequest,
} from '../../src/database/requests/verify.ts';
import { WriteService, type WrittenReply } from '../../src/database/requests/write.ts';
import type { Calls } from '../../src/replication/peer/calls.ts';
import { type Rpc, rpcOver } from '../../src/replication/peer/rpc.ts';
import type { Index, Term } from '../../src/replication/raft/entry.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import type { RequestKey } from '../../src/sqlite/request/request-key.ts';
import { decodeExecuted, type Executions } from './executions.ts';
import type { Level } from './history.ts';
import type { ReadResult, MachineKind, SimulatedMachine } from './machine-kind.ts';
import type { Op, OpResult } from './model.ts';
import type { Participant } from './participant.ts';
import type { Setup } from './plan.ts';
import { runTransaction } from './transaction-client.ts';
import { decodeWork, workOfOp } from './work-encoding.ts';

/** A client's request to run one operation. */
export interface Request {
  readonly op: Op;
  readonly level: Level;
  readonly timeoutMs: number;
  /** The idempotency key of a write that may be retried; otherwise null. */
  readonly key: RequestKey | null;
  /**
   * A read at level `none` fails if the node has not heard from the leader for this long. 0 means
   * no limit.
   */
  readonly freshnessMs: number;
  /** If true, the data that the read returns must also be no older than `freshnessMs`. */
  readonly isFreshnessStrict: boolean;
}

/** How an operation ended. */
export type Answer =
  | {
      readonly ok: true;
      readonly result: OpResult;
      readonly index: Index;
      /** For a write, the unique number that the simulator gave to its execution. 0 for a read. */
      readonly serial: number;
      /** Whether the node that received the request served it without forwarding it. */
      readonly here: boolean;
    }
  | { readonly ok: false; readonly error: QuorliteError };

/** A node as its clients see it. */
export interface ClientPort {
  ask(request: Request, done: (answer: Answer) => void): void;
  /** Compares the content of all members. */
  verify(request: VerifyRequest, settle: Settle<Verified>): void;
}

/** The dependencies of a client port. */
interface Parts {
  readonly participant: Participant;
  readonly replica: Replica;
  readonly calls: Calls;
  readonly clock: Clock;
  /** The node's state machine. Null on a witness node, which stores no data. */
  readonly machine: SimulatedMachine | null;
  readonly executions: Executions | null;
  readonly setup: Setup;
  readonly random: Random;
  readonly kind: MachineKind;
}

/** Connects the production read and write paths to a replica. */
export function makeClientPort(parts: Parts): ClientPort {
  const { participant, replica, calls, clock, machine, executions, setup, random, kind } = parts;
  const { id, group } = participant;
  const rpc = rpcOver(calls, group.id);
  const reading = makeReading(parts, rpc);
  const common = { self: () => id, replica, rpc, clock };
  const writes = new WriteService({
    ...common,
    limits: LIMITS,
    random,
    machine: {
      execute: (work, deadline, terms) => {
        group.watch.onExecute(participant);
        const decoded = decodeWork(work);
        const here = must(executions, () => `${id} is a witness and must not execute commands`);
        return 'texts' in decoded
          ? here.step(decoded, deadline)
          : here.run(decoded, deadline, terms.key);
      },
    },
  });
  const verification = new Verification({ ...common, machine: machine ?? NO_DATA });
  return {
    verify: (request, settle) => {
      verification.verify(replica.core.config.members, request, settle);
    },
    ask: ({ op, level, timeoutMs, key, ...freshness }, done) => {
      const work = workOfOp(op);
      const settle = <T>(answer: (reply: T) => Answer): Settle<T> => ({
        resolve: (reply) => {
          done(answer(reply));
        },
        reject: (error) => {
          done({ ok: false, error });
        },
      });
      if (level !== 'write') {
        reading.read(
          { ...NO_BOUNDS, ...freshness, work, level, timeoutMs, forward: true },
          settle(({ body, servedBy }) => {
            const { result, version } = decodeLocalRead(body);
            return { ok: true, result, index: version, serial: 0, here: servedBy === null };
          }),
        );
        return;
      }
      const now = clock.now();
      const leaderDeadline = now + 3 * setup.electionTimeoutMs;
      const time = { deadline: now + timeoutMs, leaderDeadline };
      const settleWrite = settle<WrittenReply>(({ body, index, servedBy }) => {
        const { result, serial } = decodeExecuted(body);
        if (result === null)
          return { ok: false, error: new QuorliteError('sql', 'The write failed') };
        return { ok: true, result, serial, index, here: servedBy === null };
      });
      const steps = key === null ? kind.transactionOf(op) : null;
      if (steps !== null) {
        group.watch.count('transactionsOverRequests');
        runTransaction(writes, { steps, op }, time, settleWrite);
      } else {
        writes.write(
          { ...time, work, forward: true, transaction: null, mayStayOpen: false, key },
          settleWrite,
        );
      }
    },
  };
}

/** Time limits for transactions that span several requests. */
const LIMITS: TransactionLimits = { idleMs: 200, totalMs: 1000 };

/** The result of a read, with the node's term when the read started. */
interface LocalRead extends ReadResult {
  readonly term: Term;
}

/**
 * Creates the node's `ReadService`. Whenever the node reads its own data for a client, the
 * simulator's invariant checks are notified.
 */
function makeReading(parts: Parts, rpc: Rpc): ReadService {
  const { participant, replica, clock, machine, setup, random } = parts;
  const { watch } = participant.group;
  const reading = new ReadService({
    self: () => participant.id,
    limits: LIMITS,
    random,
    replica,
    rpc,
    clock,
    leaderWaitMs: 3 * setup.electionTimeoutMs,
    durations: new Histogram(),
    engine: {
      accepts: () => true,
      keep: () => {
        throw new Error('The simulator does not support read-only transactions');
      },
      query: ({ work }, settle) => {
        watch.onRead(participant);
        const { term } = replica.leadership;
        const here = must(machine, () => `${participant.id} is a witness and must not serve reads`);
        here.ask(decodeWork(work) as Op, {
          resolve: (answered) => {
            const localRead: LocalRead = { ...answered, term };
            settle.resolve(encodeText(JSON.stringify(localRead)));
          },
          reject: (error) => {
            settle.reject(error);
          },
        });
        return () => {};
      },
    },
    leaderContactAgeMs: () => replica.core.leaderContactAge(clock.now()),
  });
  const read = reading.read.bind(reading);
  reading.read = (request, settle) => {
    read(request, {
      resolve: (reply) => {
        const { level } = request;
        if (reply.servedBy === null)
          watch.onServed(participant, { level, ...decodeLocalRead(reply.body) });
        settle.resolve(reply);
      },
      reject: (error) => {
        settle.reject(error);
      },
    });
  };
  return reading;
}

function decodeLocalRead(body: Uint8Array): LocalRead {
  return JSON.parse(decodeText(body)) as LocalRead;
}
