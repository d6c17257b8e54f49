import { outgoingRunOf } from './compacted-entries.ts';
import type { Index } from './entry.ts';
import type { Progress } from './progress.ts';
import { isVoter } from './quorum.ts';
import type { Leader, State } from './state.ts';

/** A spare follower gets this many bytes of entries at once, since waiting would save little. */
const HELD_BYTES_MAX = 32 * 1024;

/**
 * A larger probe is repeated without its entries. Each reply to a heartbeat repeats a probe, and
 * heartbeats overtake appends, so the copies would fill a slow link faster than it drains.
 */
const REPEATED_BYTES_MAX = 256;

/**
 * Sends new entries to each peer, as far as flow control allows. These messages also carry the
 * commit index. If a peer has not been sent the new commit index within `commitNoticeDelayMs`, the
 * leader sends it an append message without entries. Entries for a spare follower wait as long.
 */
export function sendAppends(state: State, leader: Leader): void {
  const { noticeDueMs } = leader;
  const due =
    leader.leaving ||
    state.settings.commitNoticeDelayMs === 0 ||
    (noticeDueMs !== null && noticeDueMs <= state.now);
  let untold = false;
  for (const progress of leader.peers.values()) {
    const notice = due || progress.noticeNow;
    if (!notice && leader.transfer === null && mayHold(state, progress)) {
      // `toldCommit` may come from an append that the peer has rejected.
      untold ||= Math.min(progress.toldCommit, progress.next - 1) < state.log.last;
      continue;
    }
    // Waiting has saved no message, so the peer competes for the next entry again.
    if (progress.next >= state.log.last) progress.isSpare = false;
    sendEntries(state, progress);
    if (progress.state === 'replicate') {
      if (progress.verifyDue || (notice && needsCommitNotice(state, progress))) {
        sendAppend(state, progress, 0);
      }
    }
    progress.noticeNow = false;
    untold ||= needsCommitNotice(state, progress);
  }
  if (!untold) leader.noticeDueMs = null;
  else if (due || noticeDueMs === null) {
    leader.noticeDueMs = state.now + state.settings.commitNoticeDelayMs;
  }
}

/** Sends a heartbeat with the commit index to all peers, or to voters only. */
export function sendHeartbeats(state: State, leader: Leader, who: 'all' | 'voters'): void {
  for (const progress of leader.peers.values()) {
    if (who === 'voters' && !isVoter(state.config, progress.id)) continue;
    // Let the peer commit only entries that are known to match ours. Its later entries may differ,
    // and a heartbeat does not compare logs.
    const commit = Math.min(progress.match, state.commit);
    progress.toldCommit = Math.max(progress.toldCommit, commit);
    state.outbox.send({
      kind: 'heartbeat',
      from: state.id,
      to: progress.id,
      term: state.term,
      commit,
      readSequence: state.readSequence,
      sentAtMs: state.now,
    });
  }
}

function mayHold({ log, settings }: State, progress: Progress): boolean {
  if (!progress.isSpare || progress.state !== 'replicate' || progress.verifyDue) return false;
  const after = progress.next - 1;
  const bytesMax = Math.min(HELD_BYTES_MAX, settings.appendBytesMax);
  return after >= log.start.index && log.bytes(after, log.last) < bytesMax;
}

function sendEntries(state: State, progress: Progress): void {
  const { settings, log } = state;
  const { inflight } = progress;
  if (progress.mayProbe) {
    const after = progress.next - 1;
    const isBare = log.term(after) === null || (progress.hasProbed && isLarge(state, after));
    sendAppend(state, progress, isBare ? 0 : settings.appendBytesMax);
    return;
  }
  while (
    progress.state === 'replicate' &&
    progress.next <= log.last &&
    inflight.count < settings.windowMessages &&
    inflight.bytes < settings.windowBytes
  ) {
    sendAppend(state, progress, settings.appendBytesMax);
  }
}

/** Whether the append whose first entry is `after + 1` is too large to repeat. */
function isLarge({ log, settings }: State, after: Index): boolean {
  return log.bytes(after, log.throughWithin(after, settings.appendBytesMax)) > REPEATED_BYTES_MAX;
}

function sendAppend(state: State, progress: Progress, bytesMax: number): void {
  const { log } = state;
  const run = outgoingRunOf(state, { after: progress.next - 1, bytesMax });
  if (run === null) {
    progress.becomeSnapshot(log.start);
    state.outbox.requestSnapshot({ to: progress.id, minimum: log.start });
    return;
  }
  const { previous, entries, through, bytes } = run;
  state.outbox.send({
    kind: 'append',
    from: state.id,
    to: progress.id,
    term: state.term,
    previous,
    entries,
    commit: state.commit,
    readSequence: state.readSequence,
    sentAtMs: state.now,
  });
  progress.verifyDue = false;
  progress.toldCommit = Math.max(progress.toldCommit, Math.min(state.commit, through));
  progress.sent(through, bytes);
}

/** Whether the peer has yet to be told that some of the entries sent to it are committed. */
function needsCommitNotice(state: State, progress: Progress): boolean {
  return (
    progress.state === 'replicate' &&
    progress.toldCommit < Math.min(state.commit, progress.next - 1)
  );
}
