import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Removal } from '../../replication/host/membership/requests.ts';
import type { Parts } from '../control/parts.ts';
import { NAMED_MAX } from './advice.ts';
import type { Redundancy } from './redundancy.ts';
import { removalObstacleOf } from './removal-rules.ts';

/** The pause between two looks at the members. */
const LOOK_MS = 250;

/** A removal is refused only after this long, because a silent node may be restarting. */
const PATIENCE_MS = 5000;

/**
 * On the catalog's leader, lets a removal begin only if the remaining nodes have the data.
 * Commands, `--leave-on-stop` and `--reap-after` all pass here.
 */
export class RemovalGate {
  /**
   * A replaceable callback that makes the other nodes read their copies before a node leaves.
   * It rejects with `timeout` if they have not ended by the deadline.
   */
  checkRemaining: (leaving: NodeId, deadline: number) => Promise<void> = () => Promise.resolve();
  readonly #parts: Parts;
  readonly #redundancy: Redundancy;

  constructor(parts: Parts, redundancy: Redundancy) {
    this.#parts = parts;
    this.#redundancy = redundancy;
    parts.node.host.requests.mayRemove = (removal, done) => {
      const refuse = (error: unknown): void => {
        parts.scope.expect(error, isOperational);
        done(encodeError(QuorliteError.from(error, 'membership')));
      };
      parts.scope.spawn(this.#admit(removal).then(() => done(null), refuse));
    };
  }

  /** @throws {QuorliteError} `membership` with the remedy, or `timeout` if waiting is enough */
  async #admit({ member, deadline, acceptsLoss }: Removal): Promise<void> {
    const { clock, scope } = this.#parts;
    const { id, role } = member;
    // A removal that has begun cannot be taken back. Its caller still learns why it cannot end.
    const isDecided = acceptsLoss || role === 'leaving';
    const refuseAt = clock.now() + PATIENCE_MS;
    const timeoutMs = Math.max(LOOK_MS, (deadline - clock.now()) / 2);
    // Later writes do not count, or a node that is always a little behind would never be whole.
    const look = await this.#redundancy.follow({ limit: NAMED_MAX, timeoutMs });
    for (; ; await scope.sleep(LOOK_MS)) {
      let obstacle = removalObstacleOf(await look(), id, isDecided);
      // In each round, because a member may have returned since the last.
      if (!isDecided && obstacle?.kind !== 'lasting') {
        await this.checkRemaining(id, deadline);
        obstacle = removalObstacleOf(await look(), id, isDecided);
      }
      if (obstacle === null) return;
      const isLate = clock.now() + 2 * LOOK_MS >= deadline;
      if (obstacle.kind === 'lasting' && (isLate || clock.now() >= refuseAt))
        throw new QuorliteError('membership', `Cannot remove ${id}: ${obstacle.text}`);
      if (isLate) throw new QuorliteError('timeout', `Cannot remove ${id} yet: ${obstacle.text}`);
    }
  }
}
