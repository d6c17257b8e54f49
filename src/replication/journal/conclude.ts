import type { GroupId } from '../../base/pure/ids.ts';
import type { SnapshotMark } from '../raft/effects.ts';
import type { HardState, Index } from '../raft/entry.ts';
import type { StoredEntries } from '../raft/stored-entries.ts';
import { givenUpEndIn } from './given-up.ts';
import type { Change } from './ledger.ts';
import type { Meta } from './meta.ts';
import type { GroupSummary } from './record.ts';
import type { Recovered } from './recover.ts';

/** The state of one replication group, as recovered from the journal. */
export interface RecoveredGroup {
  readonly hardState: HardState;
  /** Describes the snapshot that precedes `entries`. Null if the log starts at entry 1. */
  readonly mark: SnapshotMark | null;
  /** All log entries after the snapshot, without gaps. */
  readonly entries: StoredEntries;
  /** The highest index known to be committed; never beyond the last entry. */
  readonly commit: Index;
  /** The reason why the group may have lost acknowledged entries, or null if it is intact. */
  readonly recovering: string | null;
}

/** The final result of journal recovery. */
export interface Conclusion {
  readonly groups: Map<GroupId, RecoveredGroup>;
  /** Changes to write to the journal, so that the next startup recovers the same state. */
  readonly repairs: readonly Change[];
}

/**
 * Builds each group's state at startup, from the replayed journal and the meta file. A group that
 * may have lost data is marked as `recovering`. The result also lists `repairs`: corrections that
 * the caller must write to the journal and apply to the journal's in-memory index.
 */
export function conclude(recovered: Recovered, meta: Meta): Conclusion {
  const { replay } = recovered;
  const groups = new Map<GroupId, RecoveredGroup>();
  const repairs: Change[] = [];
  const metaStates = new Map(meta.groups.map(({ group, hardState }) => [group, hardState]));
  for (const summary of replay.ledger.summaries()) {
    const { group } = summary;
    const known = concludeGroup(recovered, {
      summary,
      meta,
      inMeta: metaStates.get(group) ?? null,
    });
    groups.set(group, known.group);
    repairs.push(...known.repairs);
  }
  for (const [group, hardState] of metaStates) {
    if (groups.has(group) || replay.forgotten.has(group)) continue;
    const reason = `this node saved a term for the Raft group, but the group's log is missing`;
    groups.set(group, { hardState, mark: null, entries: [], commit: 0, recovering: reason });
    repairs.push({ kind: 'hard-state', group, hardState }, { kind: 'recovering', group, reason });
  }
  return { groups, repairs };
}

interface GroupInput {
  readonly summary: GroupSummary;
  readonly meta: Meta;
  readonly inMeta: HardState | null;
}

function concludeGroup(
  recovered: Recovered,
  input: GroupInput,
): { readonly group: RecoveredGroup; readonly repairs: Change[] } {
  const { summary } = input;
  const { group, mark } = summary;
  const start = mark?.index ?? 0;
  const log = recovered.replay.logs.get(group);
  const taken = log?.takeAfter({ index: start, term: mark?.term ?? 0 });
  const { entries, missing } = taken ?? { entries: [], missing: null };
  const repairs: Change[] = [];
  if (missing !== null) {
    // The log has a gap, and the entries after the gap were discarded. Truncate the log on disk
    // too. Otherwise, once the gap has been filled, a restart would bring the discarded entries
    // back.
    const last = missing - 1;
    repairs.push({ kind: 'entries', group, first: missing, last, bytes: 0, offset: 0, commit: 0 });
  }
  const vote = concludeVote(recovered, input, entries);
  const last = start + entries.length;
  const damage =
    recovered.lossy ??
    recovered.replay.damaged.get(group) ??
    (missing === null ? null : `entry ${missing} is missing or damaged`) ??
    vote.reason;
  const shortfall =
    summary.commit > last
      ? `entry ${summary.commit} was committed, but the log ends at ${last}`
      : null;
  // After new damage, the stored end of the entries that were given up may be out of date.
  const isOutdated = damage !== null && givenUpEndIn(summary.recovering) !== null;
  const reason = isOutdated ? damage : (summary.recovering ?? damage ?? shortfall);
  if (!sameState(vote.hardState, summary.hardState)) {
    repairs.push({ kind: 'hard-state', group, hardState: vote.hardState });
  }
  if (reason !== summary.recovering) repairs.push({ kind: 'recovering', group, reason });
  // If `reason` is set, the journal may have lost writes. A lost write may have been meant to
  // overwrite entries that we just recovered. So treat no recovered entry as committed.
  const commit = reason === null ? Math.min(Math.max(summary.commit, start), last) : start;
  return {
    group: { hardState: vote.hardState, mark, entries, commit, recovering: reason },
    repairs,
  };
}

/**
 * Determines this node's term and vote in the group. Also returns a `reason` if the journal appears
 * to have lost data. For example, a new term is written first to the journal and then to the meta
 * file. A higher term in the meta file therefore means that the journal lost a write.
 *
 * If its latest vote is unknown, the node assumes that it voted for itself. This prevents it from
 * voting a second time in that term.
 */
function concludeVote(
  recovered: Recovered,
  input: GroupInput,
  entries: StoredEntries,
): { readonly hardState: HardState; readonly reason: string | null } {
  const { summary, meta, inMeta } = input;
  const self = meta.identity.node;
  const found = summary.hardState;
  let hardState = found;
  let reason: string | null = null;
  if (inMeta !== null && isNewer(inMeta, found)) {
    hardState = inMeta;
    reason = `the journal lost this node's latest term or vote (term ${inMeta.term})`;
  } else if (recovered.replay.voteLost.has(summary.group)) {
    const votedSame = inMeta !== null && inMeta.term === found.term;
    hardState = votedSame ? inMeta : { term: found.term, vote: self };
    reason = `the record of this node's vote in term ${found.term} is damaged`;
  } else if (recovered.lossy !== null && inMeta === null && !meta.complete) {
    hardState = { term: found.term, vote: found.vote ?? self };
  }
  const newest = entries.at(-1)?.term ?? 0;
  const term = Math.max(newest, summary.mark?.term ?? 0);
  if (term > hardState.term) {
    hardState = { term, vote: self };
    reason ??= `the log reaches term ${term}, but this node's saved current term is lower`;
  }
  return { hardState, reason };
}

function isNewer(inMeta: HardState, inJournal: HardState): boolean {
  if (inMeta.term !== inJournal.term) return inMeta.term > inJournal.term;
  return inMeta.vote !== null && inMeta.vote !== inJournal.vote;
}

function sameState(left: HardState, right: HardState): boolean {
  return left.term === right.term && left.vote === right.vote;
}
