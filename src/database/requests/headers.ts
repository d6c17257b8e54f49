import { ByteReader, ByteWriter, NO_BYTES, toHex } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { decodeError, encodeError, type ErrorText } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Respond, Rpc } from '../../replication/peer/rpc.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { askLeader } from '../../replication/replica/ask-leader.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { encodeHeader, type Header, readHeader } from '../state/header.ts';
import { encodeRuns, type Position, readRuns } from '../state/runs.ts';
import type { DatabaseEngine } from './no-data.ts';
import { errorOf } from './outcome-errors.ts';
import { tryAgain } from './waiting.ts';

/** The dependencies of `Headers`. */
export interface HeadersOptions {
  readonly replica: Replica;
  readonly machine: Pick<
    DatabaseEngine,
    'header' | 'setHeader' | 'closedBy' | 'reopen' | 'changedIndex' | 'recorder' | 'fullDisk'
  >;
  readonly rpc: Rpc;
  readonly clock: Clock;
}

/** The revision of a database's header, as of a log index. */
export interface Revision {
  readonly revision: number;
  readonly index: Index;
  /** Where a sealed log ends. Release 0.8 does not tell it. */
  readonly end?: Position;
}

/** Writes the header of a database to its log, from any node. */
export class Headers {
  readonly #options: HeadersOptions;

  constructor(options: HeadersOptions) {
    this.#options = options;
    options.rpc.handle(TOPIC.header, (_from, body, answer) => this.#onHeader(body, answer));
  }

  /** The newest header that this node has. */
  get current(): Header | null {
    return this.#options.machine.header;
  }

  /** The group for which release 0.2 has left this database closed, or 0. */
  get closedBy(): GroupId {
    return this.#options.machine.closedBy;
  }

  /**
   * Commits `header`, unless the database has a newer one. Resolves with the revision that the
   * database then has. The request is idempotent, and is repeated until the timeout.
   *
   * @throws {QuorliteError} `not-kept` if the database lacks the data up to log index `least`
   */
  async set(header: Header, timeoutMs: number, least: Index = 0): Promise<Revision> {
    const { clock, replica } = this.#options;
    for (const deadline = clock.now() + timeoutMs; ;) {
      const leftMs = Math.max(1, Math.ceil(deadline - clock.now()));
      const body = new ByteWriter(64).u32(leftMs).u53(least).raw(encodeHeader(header)).view();
      const outcome = await this.#askLeader(body, leftMs);
      if (!(outcome instanceof QuorliteError)) return outcome;
      // A node that has stopped, or was removed from the group, will never hear from a leader.
      const isOut = replica.isClosed || replica.core.refusal === 'removed';
      if (isOut || outcome.code === 'not-kept' || clock.now() >= deadline) throw outcome;
      await new Promise<void>((resolve) => void tryAgain(this.#options, resolve));
    }
  }

  /** On the leader, undoes `closedBy`. A failure is left to the next attempt. */
  reopen(timeoutMs: number): void {
    const run = (): Uint8Array => {
      this.#options.machine.reopen();
      return NO_BYTES;
    };
    this.#propose(run, timeoutMs, () => {});
  }

  #askLeader(body: Uint8Array, timeoutMs: number): Promise<Revision | QuorliteError> {
    return new Promise((resolve) => {
      const answer: Respond = (error, result) => {
        if (error === null) resolve(readRevision(new ByteReader(result)));
        else resolve(decodeError(error, 'not-ready'));
      };
      const here = (): void => this.#onHeader(body, answer);
      askLeader(
        this.#options,
        { topic: TOPIC.header, timeoutMs, encode: () => body, here },
        answer,
      );
    });
  }

  #onHeader(body: Uint8Array, answer: Respond): void {
    const { machine } = this.#options;
    const reader = new ByteReader(body);
    const [timeoutMs, least, header] = [reader.u32(), reader.u53(), readHeader(reader)];
    const run = (): Uint8Array =>
      machine.changedIndex < least
        ? NO_BYTES
        : new ByteWriter(8).u53(machine.setHeader(header)).view();
    this.#propose(reader.failed ? null : run, timeoutMs, (error, result) => {
      if (error !== null) answer(error, result);
      else if (result.length === 0) answer('not-kept: The data of the database is lost', result);
      else void this.#confirm(result, { isSeal: header.isSealed, timeoutMs }, answer);
    });
  }

  /** Answers once a seal is in the history, because the catalog may then delete the log. */
  async #confirm(
    revision: Uint8Array,
    { isSeal, timeoutMs }: { readonly isSeal: boolean; readonly timeoutMs: number },
    answer: Respond,
  ): Promise<void> {
    const { machine, replica } = this.#options;
    const reply = new ByteWriter(16).raw(revision).u53(replica.applied);
    const error = isSeal ? await this.#announceCommit(timeoutMs) : null;
    await machine.recorder?.sealSynced;
    const end = isSeal ? machine.recorder?.last : undefined;
    if (end !== undefined)
      reply.u53(end.index).blob(Buffer.from(end.digest, 'hex')).raw(encodeRuns(end.runs));
    answer(error, error === null ? reply.view() : NO_BYTES);
  }

  /**
   * Commits an empty entry, with which a majority learns that the seal is committed. Followers that
   * closed their logs before that would lack the end of the history. Resolves with any error.
   */
  #announceCommit(timeoutMs: number): Promise<ErrorText | null> {
    return new Promise((resolve) => this.#propose(() => NO_BYTES, timeoutMs, resolve));
  }

  #propose(run: (() => Uint8Array) | null, timeoutMs: number, answer: Respond): void {
    const { replica, clock, machine } = this.#options;
    if (run === null) {
      answer('invalid-request: Malformed request to change a database', NO_BYTES);
      return;
    }
    replica.propose({
      deadline: clock.now() + timeoutMs,
      run: () => ({ kind: 'done', result: run() }),
      fitsFullDisk: () => machine.fullDisk?.admitsHeader === true,
      done: (outcome) => {
        if (outcome.kind === 'applied') answer(null, outcome.result);
        else answer(encodeError(errorOf(outcome)), NO_BYTES);
      },
    });
  }
}

function readRevision(reader: ByteReader): Revision {
  const found = { revision: reader.u53(), index: reader.u53() };
  if (reader.left === 0) return found;
  const end = { index: reader.u53(), digest: toHex(reader.blob()), runs: readRuns(reader) };
  return { ...found, end };
}
