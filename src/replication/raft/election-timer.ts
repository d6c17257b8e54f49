import { between } from '../../base/pure/prng.ts';
import { drawTimeout } from './state.ts';
import type { State } from './state.ts';

/**
 * When its leader disconnects, a node starts an election early. That election fails if the other
 * voters have not yet noticed that the leader is gone. The node then waits at least this many times
 * `failoverDelayMs` before it retries.
 *
 * The wait allows for a network round trip and two disk syncs. It doubles with each retry, until it
 * reaches the election timeout.
 */
const FAILOVER_RETRY_DELAYS = 4;

/**
 * A node whose database is damaged or missing is "unfit" to lead. It waits this many election
 * timeouts before it starts an election, so that other nodes can win first.
 */
const UNFIT_TIMEOUTS = 4;

/** Whether this node lets the other voters start their elections first. */
export function campaignsLast({ fitness, config }: State): boolean {
  return fitness === 'unfit' || (fitness === 'slow' && config.voters.length > 1);
}

/** Restarts the election timer with a new random timeout. */
export function redrawTimer(state: State): void {
  const { timer } = state;
  timer.timeoutMs = campaignsLast(state)
    ? UNFIT_TIMEOUTS * drawTimeout(state.settings, state.random)
    : (drawRetry(state) ?? drawTimeout(state.settings, state.random));
  timer.dueMs = state.now + timer.timeoutMs;
}

/** Restarts the election timer, after a message from the leader or after granting a vote. */
export function restartTimer(state: State): void {
  state.timer.dueMs = state.now + state.timer.timeoutMs;
}

/**
 * Called after a message from the leader. Restarts the election timer, and cancels any early
 * election that was scheduled because the leader had disconnected.
 */
export function cancelFailover(state: State): void {
  const { timer } = state;
  timer.failoverArmed = false;
  if (timer.failoverCampaigns !== null) {
    timer.failoverCampaigns = null;
    timer.timeoutMs = drawTimeout(state.settings, state.random);
  }
  restartTimer(state);
}

/**
 * Schedules an early campaign after the leader disconnected. To avoid a split vote, voters campaign
 * `failoverDelayMs` apart, in the order in which the configuration lists them.
 */
export function scheduleFailover(state: State): void {
  const { timer, settings, config, leader, id } = state;
  timer.failoverArmed = false;
  if (campaignsLast(state)) return;
  timer.failoverCampaigns = 0;
  const before = config.voters.filter((voter) => voter !== leader).indexOf(id);
  timer.dueMs = Math.min(timer.dueMs, state.now + Math.max(before, 0) * settings.failoverDelayMs);
}

/**
 * A node starts an election early when its leader disconnects. This function delays that election,
 * so that another node that is already a candidate has time to win.
 */
export function postponeFailover(state: State): void {
  const { timer } = state;
  if (timer.failoverCampaigns === null && !timer.failoverArmed) return;
  timer.failoverArmed = false;
  timer.failoverCampaigns ??= 0;
  timer.dueMs = Math.max(timer.dueMs, state.now + drawPause(state));
}

/**
 * Starts this node's first early election at once. Called when it has refused a candidate with an
 * older log, whose turn it was.
 */
export function hastenFailover(state: State): void {
  const { timer } = state;
  if (timer.failoverArmed) scheduleFailover(state);
  if (timer.failoverCampaigns === 0 && !campaignsLast(state)) timer.dueMs = state.now;
}

/**
 * Shortens the election timeout of a node that knows no leader, or is "unfit" (its database is
 * damaged or missing). Called when the node refuses to vote for a candidate whose log is older than
 * its own. This node may then be the only one that can win. A short delay remains, so that a
 * healthy node with an equally recent log can start an election first.
 */
export function shortenTimer(state: State): void {
  const isWaiting = state.leader === null && state.role.kind !== 'candidate';
  if (!campaignsLast(state) && !isWaiting) return;
  const { timer } = state;
  timer.dueMs = Math.min(timer.dueMs, state.now + drawPause(state));
}

/**
 * After its leader disconnects, a node retries failed elections sooner than usual. Returns the
 * delay before the next such retry, or null if the normal election timeout applies.
 */
function drawRetry(state: State): number | null {
  const { timer, settings } = state;
  if (timer.failoverCampaigns === null) return null;
  const doublings = Math.max(timer.failoverCampaigns - 1, 0);
  const retryMs = FAILOVER_RETRY_DELAYS * settings.failoverDelayMs * 2 ** doublings;
  if (retryMs > 0 && retryMs < settings.electionTimeoutMs) {
    return between(state.random, retryMs, 2 * retryMs);
  }
  timer.failoverCampaigns = null;
  return null;
}

/** Returns a random delay long enough for another node to finish a campaign. */
function drawPause({ settings, random }: State): number {
  const delay = Math.max(FAILOVER_RETRY_DELAYS * settings.failoverDelayMs, 1);
  return between(random, delay, 2 * delay);
}
