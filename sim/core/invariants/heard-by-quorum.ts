import type { NodeId } from '../../../src/base/pure/ids.ts';
import type { Config } from '../../../src/replication/raft/config.ts';
import { type CoreSummary, type Invariant, Violation } from '../watch.ts';

/**
 * How many election timeouts a node may stay leader without hearing from a quorum. A leader checks
 * for a quorum once per timeout, so it can take two timeouts to notice the loss. Its simulated
 * clock may run at half speed, which doubles that to four timeouts. One more timeout is allowed in
 * case a check runs late.
 */
const TIMEOUTS_MAX = 5;

/**
 * A leader that has lost its quorum must step down within a time limit. It cannot step down while
 * its process is paused, so only the start of each pause counts toward the limit: at most this
 * fraction of an election timeout.
 */
const STALL_SHARE = 0.2;

/** The tracked state of one leader. */
interface Leadership {
  readonly lifetime: number;
  readonly term: number;
  readonly config: Config;
  /** Milliseconds spent as leader, excluding most of the time that the process was stalled. */
  awakeMs: number;
  turnAt: number;
  /** For each follower, the value that `awakeMs` had when the follower last responded. */
  readonly heard: Map<NodeId, number>;
}

/**
 * Invariant I17: a leader that loses contact with a quorum steps down, so that it does not block
 * clients or elections (check-quorum, Raft thesis 6.2). This check tracks the followers' replies
 * itself, instead of trusting the Raft code under test.
 */
export function heardByQuorum(): Invariant {
  const leaderships = new Map<number, Leadership>();
  return {
    id: 'I17',
    onReceive: (_world, node, message) => {
      const leadership = leaderships.get(node.number);
      if (message.kind !== 'append-reply' && message.kind !== 'heartbeat-reply') return;
      if (leadership?.term === message.term) leadership.heard.set(message.from, leadership.awakeMs);
    },
    onTurn: (world, node, core) => {
      const { electionTimeoutMs } = world;
      const leadership = leaderships.get(node.number);
      if (core.role !== 'leader') {
        leaderships.delete(node.number);
        return;
      }
      const now = world.now();
      if (leadership === undefined || !isSame(leadership, node.lifetime, core)) {
        const { term, config } = core;
        const heard = new Map<NodeId, number>();
        leaderships.set(node.number, {
          lifetime: node.lifetime,
          term,
          config,
          awakeMs: 0,
          turnAt: now,
          heard,
        });
        return;
      }
      leadership.awakeMs += Math.min(now - leadership.turnAt, electionTimeoutMs * STALL_SHARE);
      leadership.turnAt = now;
      const since = leadership.awakeMs - electionTimeoutMs * TIMEOUTS_MAX;
      if (since <= 0 || isHeard(leadership, node.id, since)) return;
      throw new Violation(
        'I17',
        `${node.id} leads term ${core.term} and has not heard from a quorum for ` +
          `${TIMEOUTS_MAX} election ` +
          `timeouts`,
      );
    },
  };
}

function isSame(leadership: Leadership, lifetime: number, { term, config }: CoreSummary): boolean {
  return (
    leadership.lifetime === lifetime && leadership.term === term && leadership.config === config
  );
}

function isHeard({ config, heard }: Leadership, self: NodeId, since: number): boolean {
  return [config.voters, config.votersOutgoing].every((half) => {
    const active = half.filter((id) => id === self || (heard.get(id) ?? 0) >= since);
    return half.length === 0 || active.length > half.length / 2;
  });
}
