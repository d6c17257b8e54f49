/** Finds a node that answers for a database, as a client with a list of its nodes would. */

import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { RelayLink, TakePiece } from './link.ts';
import type { Errand, Message } from './wire.ts';

/** After these errors, the request had no effect, and another node may do better. */
const ASK_ANOTHER: ReadonlySet<ErrorCode> = new Set([
  'no-data',
  'no-leader',
  'not-ready',
  'stopping',
  'corrupt',
]);

/** The pauses after all nodes were asked in vain. */
const PAUSES = { pauseMs: 5, pauseMsMax: 200 };

/** What all routes of a node share. */
export interface RouteParts {
  readonly link: RelayLink;
  readonly clock: Clock;
  /** How long to look for a node that answers, unless a request says otherwise. */
  readonly searchMs: number;
  /** The nodes that may have a group, the likeliest first. @throws {QuorliteError} if none can */
  nodesOf(group: GroupId): readonly NodeId[];
  /** Whether a node's disk is sick. Such a node is asked last. */
  isSick(id: NodeId): boolean;
}

/** A request, and how it may be repeated. */
export interface Trip {
  readonly errand: Errand;
  readonly bytes?: Uint8Array;
  readonly epoch?: number;
  readonly timeoutMs: number;
  /** How long the other node may wait for news, beyond the timeout. */
  readonly waitMs?: number;
  /** Whether to look for a node until the timeout. */
  readonly isPatient?: boolean;
  /** For a request that may not be repeated, returns its error if the answer is lost. */
  readonly onLost?: ((reason: string) => QuorliteError) | undefined;
  /** Called when an attempt may have had an effect, and another follows. */
  readonly onDoubt?: (reason: string) => void;
  readonly signal?: AbortSignal | null;
  readonly onPiece?: TakePiece | null;
}

/** The way to one database. */
export class Route {
  /** The leader that the latest answer has named. */
  leader: NodeId | null = null;
  readonly #parts: RouteParts;
  readonly #group: GroupId;

  constructor(parts: RouteParts, group: GroupId) {
    this.#parts = parts;
    this.#group = group;
  }

  /** Returns the value and the bytes of the answer. Nothing is repeated once a piece has come. */
  async send<T>(trip: Trip): Promise<Message<T>> {
    const { clock, searchMs } = this.#parts;
    const start = clock.now() + (trip.waitMs ?? 0);
    const deadline = start + trip.timeoutMs;
    const searchEnd = trip.isPatient === true ? deadline : start + searchMs;
    const failures = new Map<NodeId, QuorliteError>();
    for (let round = 0; ; round++) {
      for (const to of this.#nodes()) {
        const outcome = await this.#attempt<T>(to, trip, deadline);
        if (!(outcome instanceof QuorliteError)) return outcome;
        failures.set(to, outcome);
        if (this.leader === to) this.leader = null;
        if (clock.now() >= deadline) break;
      }
      const isOver = clock.now() >= Math.min(deadline, searchEnd) || trip.signal?.aborted === true;
      if (isOver) throw unanswered(failures);
      await sleep(clock, pauseAfter(round, PAUSES));
    }
  }

  #nodes(): readonly NodeId[] {
    const rank = (id: NodeId): number => (this.#parts.isSick(id) ? 2 : Number(id !== this.leader));
    return this.#parts.nodesOf(this.#group).toSorted((a, b) => rank(a) - rank(b));
  }

  /** Returns an error if another node may be asked, and throws any other. */
  async #attempt<T>(to: NodeId, trip: Trip, deadline: number): Promise<Message<T> | QuorliteError> {
    const { link, clock } = this.#parts;
    const { errand, bytes = NO_BYTES, epoch = 0, signal = null, onPiece = null, onLost } = trip;
    const timeoutMs = Math.max(1, Math.min(trip.timeoutMs, Math.ceil(deadline - clock.now())));
    const seen = { hasPiece: false };
    const take: TakePiece | null =
      onPiece &&
      ((piece, value): Promise<void> => {
        seen.hasPiece = true;
        return onPiece(piece, value);
      });
    const { waitMs = 0 } = trip;
    const question = { head: { group: this.#group, epoch, timeoutMs, errand }, bytes };
    const delivery = await link.ask(to, question, { signal, onPiece: take, waitMs });
    if (delivery.kind !== 'answered') {
      const reason = `${to} did not answer (${delivery.reason})`;
      if (seen.hasPiece) throw new QuorliteError('unavailable', `The answer is cut off: ${reason}`);
      if (delivery.kind === 'lost' && onLost !== undefined) throw onLost(reason);
      if (delivery.kind === 'lost') trip.onDoubt?.(reason);
      return new QuorliteError('no-data', 'it does not answer');
    }
    const { leader, value, error } = delivery.answer.head;
    this.leader = leader ?? this.leader;
    if (error === undefined) return { head: value as T, bytes: delivery.answer.bytes };
    const failure = new QuorliteError(error.code, error.message, error);
    const isDoubt = error.code === 'unknown-outcome' && onLost === undefined;
    if (seen.hasPiece || !(isDoubt || ASK_ANOTHER.has(error.code))) throw failure;
    if (isDoubt) trip.onDoubt?.(error.message);
    return failure;
  }
}

/** A node that has a copy knows more about the cause than this one. */
function unanswered(failures: ReadonlyMap<NodeId, QuorliteError>): QuorliteError {
  const told = failures.values().find(({ code }) => code !== 'no-data' && code !== 'stopping');
  if (told !== undefined) return told;
  const reasons = [...failures].map(([id, { message }]) => `${id}: ${message}`).join('; ');
  return new QuorliteError('no-leader', `leader not found among the database's nodes (${reasons})`);
}
