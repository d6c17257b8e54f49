import type { GroupId } from '../base/ids.ts';
import type { SnapshotMark } from '../raft/effects.ts';
import type { Entry, HardState, Index } from '../raft/entry.ts';
import type { Change } from './ledger.ts';
import type { Meta } from './meta.ts';
import type { GroupSummary } from './record.ts';
import type { Recovered } from './recover.ts';

/** A group's state as recovered from the journal. */
export interface RecoveredGroup {
  readonly hardState: HardState;
  /** The snapshot mark after which the log starts; null if it starts at entry 1. */
  readonly mark: SnapshotMark | null;
  /** All entries after the mark, without gaps. */
  readonly entries: Entry[];
  /** The highest index known to be committed; never beyond the last entry. */
  readonly commit: Index;
  /** Why acknowledged entries may be missing, or null. */
  readonly recovering: string | null;
}

/** The recovered groups, and the repairs to write so that the next start gets the same result. */
export interface Conclusion {
  readonly groups: Map<GroupId, RecoveredGroup>;
  readonly repairs: readonly Change[];
}

/**
 * Builds each group's state from the replayed frames and the meta file, and decides which groups
 * must enter recovering mode. The caller writes the repairs and applies them to the ledger.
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
    const reason = `the group is in the meta file but missing from the journal`;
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
  const { entries, missing } = log?.after(start) ?? { entries: [], missing: null };
  const repairs: Change[] = [];
  if (missing !== null) {
    // Truncate at the gap, so that the entries after it do not reappear once it is filled.
    const last = missing - 1;
    repairs.push({ kind: 'entries', group, first: missing, last, bytes: 0, commit: 0 });
  }
  const vote = concludeVote(recovered, input, entries);
  const last = start + entries.length;
  const reason =
    summary.recovering ??
    recovered.lossy ??
    recovered.replay.damaged.get(group) ??
    (missing === null ? null : `entry ${missing} is missing or damaged`) ??
    vote.reason ??
    (summary.commit > last
      ? `entry ${summary.commit} was committed, but the log ends at ${last}`
      : null);
  if (!sameState(vote.hardState, summary.hardState)) {
    repairs.push({ kind: 'hard-state', group, hardState: vote.hardState });
  }
  if (reason !== summary.recovering) repairs.push({ kind: 'recovering', group, reason });
  // Lost frames may have overwritten the surviving entries. In that case, discard the stored commit
  // index and wait for the leader's.
  const commit = reason === null ? Math.min(Math.max(summary.commit, start), last) : start;
  return {
    group: { hardState: vote.hardState, mark, entries, commit, recovering: reason },
    repairs,
  };
}

/**
 * Returns the group's term and vote, and a reason if they show that frames were lost. The meta file
 * is written after the frame, so a newer state there means that the frame is lost. If the latest
 * vote is unknown, the node assumes that it voted for itself, so that it cannot vote twice.
 */
function concludeVote(
  recovered: Recovered,
  input: GroupInput,
  entries: readonly Entry[],
): { readonly hardState: HardState; readonly reason: string | null } {
  const { summary, meta, inMeta } = input;
  const self = meta.identity.node;
  const found = summary.hardState;
  let hardState = found;
  let reason: string | null = null;
  if (inMeta !== null && isNewer(inMeta, found)) {
    hardState = inMeta;
    reason = `the meta file has term ${inMeta.term}, but the journal only has term ${found.term}`;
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
    reason ??= `entries of term ${term} exist, but the record of that term is missing`;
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
