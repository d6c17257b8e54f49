import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { decodeError, encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { DatabaseEngine } from './no-data.ts';
import { errorOf, unknownOutcome } from './outcome-errors.ts';
import type { Respond, Rpc } from './rpc.ts';
import { tryAgain } from './try-again.ts';

/** The dependencies of `Closing`. */
export interface ClosingOptions {
  readonly replica: Replica;
  readonly machine: Pick<DatabaseEngine, 'closedBy' | 'setClosedBy'>;
  readonly rpc: Rpc;
  readonly clock: Clock;
}

/** Closes a database that is being replaced, or reopens it. Can be called on any node. */
export class Closing {
  readonly #options: ClosingOptions;

  constructor(options: ClosingOptions) {
    this.#options = options;
    options.rpc.handle(TOPIC.close, (_from, body, answer) => this.#execute(body, answer));
  }

  /**
   * While this database is closed for replacement, the id of the replication group that holds the
   * new database. 0 if this database is open.
   */
  get closedBy(): GroupId {
    return this.#options.machine.closedBy;
  }

  /**
   * Closes the database so that it can be replaced, or reopens it. `by` is the id of the
   * replication group that holds the new database. To reopen, pass the same `by` that was used to
   * close, or 0 to reopen unconditionally.
   *
   * Resolves with true if the call changed, or may have changed, the database's state.
   */
  async set(action: 'close' | 'open', by: GroupId, timeoutMs: number): Promise<boolean> {
    const { clock, replica } = this.#options;
    const deadline = clock.now() + timeoutMs;
    let mayHaveChanged = false;
    for (;;) {
      const leftMs = Math.max(1, Math.ceil(deadline - clock.now()));
      const body = new ByteWriter(16)
        .u8(Number(action === 'close'))
        .u53(by)
        .u32(leftMs)
        .view();
      const outcome = await this.#askLeader(body, leftMs);
      if (typeof outcome === 'boolean') return outcome || mayHaveChanged;
      // A node that has stopped, or was removed from the group, will never hear from a leader.
      const isOut = replica.isClosed || replica.core.refusal === 'removed';
      if (isOut || clock.now() >= deadline) throw outcome;
      // The request is idempotent, so it is safe to retry after an unknown outcome.
      mayHaveChanged ||= outcome.code === 'unknown-outcome';
      await new Promise<void>((resolve) => void tryAgain(this.#options, resolve));
    }
  }

  #askLeader(body: Uint8Array, timeoutMs: number): Promise<boolean | QuorliteError> {
    const { replica, rpc } = this.#options;
    const { leader: to } = replica.leadership;
    return new Promise((resolve) => {
      const answer: Respond = (error, result) => {
        resolve(error === null ? result[0] === 1 : decodeError(error, 'not-ready'));
      };
      if (replica.isLeader) this.#execute(body, answer);
      else if (to === null) resolve(new QuorliteError('no-leader', 'leader not found'));
      else {
        rpc.ask({ to, topic: TOPIC.close, body, timeoutMs }, (reply) => {
          if (reply.kind === 'answered') answer(reply.error, reply.body);
          else if (reply.kind === 'lost') resolve(unknownOutcome(reply.reason));
          else resolve(new QuorliteError('no-leader', reply.reason));
        });
      }
    });
  }

  #execute(body: Uint8Array, answer: Respond): void {
    const { replica, machine, clock } = this.#options;
    const reader = new ByteReader(body);
    const [closes, by, timeoutMs] = [reader.u8() === 1, reader.u53(), reader.u32()];
    if (reader.failed) {
      answer('invalid-request: Malformed request to close a database', NO_BYTES);
      return;
    }
    replica.propose({
      deadline: clock.now() + timeoutMs,
      run: () => {
        const now = machine.closedBy;
        const opened = by === 0 || by === now ? 0 : now;
        // Two attempts to replace this database may both close it. Record the newer attempt, which
        // has the higher replication group id.
        return Uint8Array.of(Number(machine.setClosedBy(closes ? Math.max(now, by) : opened)));
      },
      done: (outcome) => {
        if (outcome.kind === 'applied') answer(null, outcome.result);
        else answer(encodeError(errorOf(outcome)), NO_BYTES);
      },
    });
  }
}
