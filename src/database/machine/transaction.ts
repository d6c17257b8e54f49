/**
 * An interactive transaction begins on the main thread. SQLite cannot move an open transaction to
 * another connection, so if it outgrows that thread, a worker runs its requests again. They must
 * give the results that the client has seen. Otherwise the transaction fails.
 *
 * A transaction runs on top of earlier writes that may not be committed yet, and its client must
 * not learn anything from those. Its results therefore wait for their commit, unless a second run
 * on committed data gives the same ones.
 */

import { assert, must } from '../../base/pure/assert.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { hasCode, type QuorliteError } from '../../base/pure/errors.ts';
import type { ConnectionWork, Unfinished } from '../../sqlite/execute/work.ts';
import type { Pin } from '../../sqlite/pages/pins.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';
import { encodeWork } from '../../sqlite/request/encode.ts';
import { ENDED, keptIdOf, undoesUnkept, withKeptId } from '../../sqlite/request/kept-temporary.ts';
import { takeSession, withSession } from '../../sqlite/request/session-state.ts';
import type { LocalSqlite } from '../state/local-sqlite.ts';
import {
  type EarlierRequest,
  failedWrite,
  leavesOpen,
  type LongWork,
  type LongWrite,
  type Written,
} from '../state/long-work.ts';
import { packSettings } from '../state/settings.ts';
import type { TemporarySessions } from '../state/temporary-store.ts';
import { RoomCheck, type RoomCheckParts } from './room-check.ts';

/**
 * A transaction moves after this many requests, or this long in SQLite. That limits the work that
 * is repeated, and how long a caller in this process can keep the event loop from turning.
 */
const REQUESTS_MAX = 100;
const EXECUTION_MS_MAX = 20;

/** A long write, or a request of an interactive transaction. */
export interface TransactionRequest {
  readonly work: ConnectionWork;
  /** Where to resume the request, or null to run it from the start. */
  readonly from: Unfinished | null;
  /** Whether to try the main thread first. */
  readonly mayBeShort: boolean;
  readonly deadline: number;
  /** The client. If it disconnects, a request that leaves the transaction open is cancelled. */
  readonly caller: Caller | undefined;
}

/** The state of the leader on which a request builds. */
export type WriteContext = Pick<LongWrite, 'settings' | 'clockMs'>;

/** What the transactions of one database use. */
export interface TransactionParts extends RoomCheckParts {
  /** See `LongWrite.term`. */
  term: number;
  readonly sqlite: LocalSqlite;
  readonly longWork: LongWork;
  readonly sessions: TemporarySessions;
  readonly versions: PageVersions;
  readonly clock: Clock;
  readonly writeTimeoutMs: number;
  readonly limits: () => DatabaseLimits;
  readonly roomBytes?: () => number;
  /** Returns the committed PRAGMA values while some entry is uncommitted, and otherwise null. */
  readonly behind: () => number | null;
  /** Called when a worker thread fails. The client also receives the error. */
  readonly onFailure: (error: QuorliteError) => void;
}

/** Where the changes of a transaction are. */
type Place =
  | OnMain
  /** `pin` keeps the version on which the transaction began readable for the worker. */
  | { readonly kind: 'worker'; readonly pin: Pin }
  | { readonly kind: 'ended' };

interface OnMain {
  readonly kind: 'main';
  /** The requests that have been answered. */
  readonly earlier: EarlierRequest[];
  spentMs: number;
}

/**
 * The one transaction that may be open on a database's leader, from its first request to its end.
 * A long write is a transaction of one request. All earlier writes must be in the log.
 */
export class Transaction {
  readonly #parts: TransactionParts;
  readonly #room: RoomCheck;
  #place: Place = { kind: 'main', earlier: [], spentMs: 0 };

  constructor(parts: TransactionParts) {
    this.#parts = parts;
    this.#room = new RoomCheck(parts);
  }

  /** Runs the next request. Calls `done`, possibly at once, unless `abandon` comes first. */
  run(request: TransactionRequest, context: WriteContext, done: (written: Written) => void): void {
    const place = this.#place;
    assert(place.kind !== 'ended', () => 'A request was given to a transaction that has ended');
    if (place.kind === 'worker') {
      this.#runOnWorker(
        request,
        { ...context, pin: place.pin, continues: true, earlier: [] },
        done,
      );
      return;
    }
    const written = request.mayBeShort ? this.#runOnMain(place, request, context.settings) : null;
    if (written !== null) {
      done(written);
      return;
    }
    const { earlier } = place;
    const continues = earlier.length > 0;
    if (request.mayBeShort || continues) this.#undoOnMain();
    const pin = this.#parts.versions.pinNewest();
    this.#place = { kind: 'worker', pin };
    this.#runOnWorker(request, { ...context, pin, continues, earlier }, done);
  }

  /** Ends the transaction without an effect, and without an answer to a running request. */
  abandon(): void {
    if (this.#place.kind === 'main') this.#undoOnMain();
    this.#end();
  }

  /** Returns null if a worker must run the request. */
  #runOnMain(place: OnMain, { work, from }: TransactionRequest, settings: number): Written | null {
    const { sqlite, clock, behind } = this.#parts;
    const continues = place.earlier.length > 0;
    const mayStayOpen = place.earlier.length < REQUESTS_MAX && place.spentMs < EXECUTION_MS_MAX;
    const beganAt = clock.now();
    const step = sqlite.transact(work, { from, settings, continues, mayStayOpen });
    if (step === null) return null;
    const { outcome, clockMs } = step;
    const { results } = outcome;
    if (outcome.kind === 'unfinished' && !outcome.isAtBegin) return null;
    const isOpen = outcome.kind === 'done' && outcome.isOpen;
    // The results of a resumed request include those of statements that have committed.
    const committed = isOpen && from === null ? behind() : null;
    const same =
      committed === null ? null : sqlite.tryOut(work, { settings: committed, continues, clockMs });
    const isSettled = same !== null && Buffer.compare(same, results) === 0;
    if (!isSettled) sqlite.endTrial();
    place.spentMs += clock.now() - beganAt;
    // The encoded request is a copy, which stays right if the caller changes a blob afterwards.
    if (isOpen) place.earlier.push({ work: encodeWork(work), from, clockMs, results });
    else this.#end();
    return {
      results,
      settings: outcome.settings === null ? null : packSettings(outcome.settings),
      bodies: null,
      rows: null,
      rest: outcome.kind === 'done' ? null : outcome,
      transaction: isOpen ? 'open' : 'none',
      isSettled,
    };
  }

  #undoOnMain(): void {
    this.#parts.sqlite.endTrial();
    this.#parts.sqlite.discard();
  }

  #runOnWorker(
    { work, from, deadline, caller }: TransactionRequest,
    { pin, ...context }: WriteContext & Pick<LongWrite, 'continues' | 'earlier'> & { pin: Pin },
    done: (written: Written) => void,
  ): void {
    const { clock, longWork, onFailure, limits, writeTimeoutMs, roomBytes } = this.#parts;
    const { maxBytes, statementTimeoutMs, changes } = limits();
    const timeoutMs = Math.max(1, Math.ceil(deadline - clock.now()));
    const { sessions } = this.#parts;
    const id = keptIdOf(from?.session ?? work.session);
    const image = context.continues ? undefined : sessions.imageOf(id);
    const job: LongWrite = {
      ...context,
      kind: 'write',
      term: this.#parts.term,
      work: image === undefined ? work : { ...work, image },
      from,
      statementMs: Math.min(timeoutMs, statementTimeoutMs || writeTimeoutMs),
      maxBytes,
      freeBytes: roomBytes?.() ?? Infinity,
      changeBytesMax: this.#room.changeBytesMax,
      version: pin.version,
      pageCount: pin.pageCount,
      recordsRows: changes,
    };
    const answer = (written: Written): void => {
      if (this.#place.kind === 'ended') return;
      if (written.transaction !== 'open') this.#end();
      done(written);
    };
    const undo = (error: QuorliteError): Written => {
      // The worker's cache has the changes. An abandoned transaction has told it so already.
      if (this.#place.kind !== 'ended') this.#parts.term++;
      return failedWrite(job, error);
    };
    const endSession = (written: Written, endedId: string): void => {
      if (id !== null) sessions.close(id);
      answer(withNextId(written, work, endedId));
    };
    const accept = (written: Written): void => {
      const { temporary } = written;
      if (temporary === undefined || this.#place.kind === 'ended') return answer(written);
      const mayChange = written.bodies?.length !== 0 || written.rest !== null;
      const mustKeep = undoesUnkept(work.session, mayChange);
      const refusal = mustKeep ? sessions.refusalToKeep(id, temporary) : null;
      if (refusal !== null) return endSession(undo(refusal), ENDED.gone);
      answer(withNextId(written, work, sessions.keep(id, temporary, work)));
    };
    const cancel = longWork.write(job, timeoutMs, {
      resolve: (written) =>
        this.#room.admit(written, (refusal) => {
          if (refusal === null) accept(written);
          else answer(undo(refusal));
        }),
      reject: (error) => {
        onFailure(error);
        this.#room.onFailure(error);
        const written = failedWrite(job, error);
        if (hasCode(error, 'session-ended')) endSession(written, ENDED.tooLarge);
        else answer(written);
      },
    });
    if (leavesOpen(job)) caller?.onDisconnect(cancel);
  }

  #end(): void {
    if (this.#place.kind === 'worker') this.#place.pin.release();
    this.#place = { kind: 'ended' };
  }
}

/** Tells the session of `work`, or the rest of that request, the id of its temporary database. */
function withNextId(written: Written, work: ConnectionWork, id: string | null): Written {
  const before = must(work.session, () => 'A request without a session has kept temporary objects');
  const { rest } = written;
  if (rest !== null)
    return { ...written, rest: { ...rest, session: withKeptId(rest.session ?? before, id) } };
  const { body, session = before } = takeSession(written.results);
  return { ...written, results: withSession(body, { before, after: withKeptId(session, id) }) };
}
