import { assert } from '../../base/pure/assert.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';

/** Options of the Raft core. All times are in milliseconds. */
export interface RaftOptions {
  readonly id: NodeId;
  readonly group: GroupId;
  /**
   * Minimum time without a message from the leader before a follower starts an election. The actual
   * wait is random, up to twice as long. This setting should exceed both ten heartbeat intervals
   * and the longest event loop stall. It must be equal on all nodes of a group. Default: 1000.
   */
  readonly electionTimeoutMs?: number;
  /** Interval between the leader's heartbeats. Default: 100. */
  readonly heartbeatIntervalMs?: number;
  /** Maximum bytes of entries in one append, unless a single entry is larger. Default: 1 MiB. */
  readonly appendBytesMax?: number;
  /**
   * Maximum unacknowledged appends per follower. Default: 2. On a LAN, a higher limit only splits
   * the entries into smaller batches (hashicorp/raft #541). Use 8 for round trips above 5 ms.
   */
  readonly windowMessages?: number;
  /** Maximum unacknowledged bytes per follower. Default: 4 MiB. */
  readonly windowBytes?: number;
  /** Proposals are rejected while more than this many bytes are uncommitted. Default: 64 MiB. */
  readonly uncommittedBytesMax?: number;
  /**
   * How long the leader waits before it sends a new commit index to followers in a separate
   * message. If it sends new entries during the wait, they carry the commit index, which saves that
   * message. 0 means no wait. Default: 5.
   */
  readonly commitNoticeDelayMs?: number;
  /**
   * Whether a follower that the last commit did not need gets new entries only every
   * `commitNoticeDelayMs`, in one message. That saves messages and syncs when small writes follow
   * each other quickly. If another follower stalls, one commit takes that much longer. Default:
   * false.
   */
  readonly batchesSpares?: boolean;
  /** Lets the leader serve reads without a round trip while it holds a lease. Default: false. */
  readonly leases?: boolean;
  /**
   * Starts a pre-vote when the connection to the leader closes, without waiting for the election
   * timeout. Default: true. Always off with `leases`, because a new leader could otherwise be
   * elected while the old one still holds its lease.
   */
  readonly fastFailover?: boolean;
  /**
   * With `fastFailover`, followers start their elections one after another, to avoid a split vote.
   * This is the delay between one follower and the next. Default: 15, enough for several round
   * trips and disk syncs.
   */
  readonly failoverDelayMs?: number;
}

/** The options with all defaults filled in. */
export type Settings = Required<RaftOptions>;

const MEBIBYTE = 1024 * 1024;

/** Fills in defaults and validates the options. */
export function completeOptions(options: RaftOptions): Settings {
  const leases = options.leases ?? false;
  const settings: Settings = {
    id: options.id,
    group: options.group,
    electionTimeoutMs: options.electionTimeoutMs ?? 1000,
    heartbeatIntervalMs: options.heartbeatIntervalMs ?? 100,
    appendBytesMax: options.appendBytesMax ?? MEBIBYTE,
    windowMessages: options.windowMessages ?? 2,
    windowBytes: options.windowBytes ?? 4 * MEBIBYTE,
    uncommittedBytesMax: options.uncommittedBytesMax ?? 64 * MEBIBYTE,
    commitNoticeDelayMs: options.commitNoticeDelayMs ?? 5,
    batchesSpares: options.batchesSpares ?? false,
    leases,
    fastFailover: (options.fastFailover ?? true) && !leases,
    failoverDelayMs: options.failoverDelayMs ?? 15,
  };
  assert(settings.id.length > 0, () => 'A node needs an id');
  assert(
    settings.heartbeatIntervalMs > 0 && settings.electionTimeoutMs > settings.heartbeatIntervalMs,
    () =>
      `The heartbeat interval of ${settings.heartbeatIntervalMs} ms must be above 0 and below ` +
      `the election timeout of ${settings.electionTimeoutMs} ms`,
  );
  assert(settings.windowMessages >= 1, () => `Invalid windowMessages: ${settings.windowMessages}`);
  assert(
    settings.appendBytesMax > 0 && settings.windowBytes > 0 && settings.uncommittedBytesMax > 0,
    () => 'Byte limits must be positive',
  );
  assert(
    settings.commitNoticeDelayMs >= 0 && settings.failoverDelayMs >= 0,
    () => 'Delays must not be negative',
  );
  return settings;
}
