import type { Write } from '../../../src/replication/raft/effects.ts';
import type { Message } from '../../../src/replication/raft/message.ts';
import type { RecoveredState } from '../watch.ts';
import { type Invariant, type Restart, Violation, type WatchedNode } from '../watch.ts';

/**
 * Invariant I8: a node sends a vote or an acknowledgement only after the state that it promises is
 * on disk. Also, every write that the journal reported as durable must be present after a crash.
 */
export function noUndurablePromises(): Invariant {
  return {
    id: 'I8',
    onSend: (_world, node, message) => {
      const missing = missingFor(node, message);
      if (missing === null) return;
      throw new Violation(
        'I8',
        `${node.id} sends ${message.kind} of term ${message.term} to ${message.to} before ` +
          `${missing} is durable`,
      );
    },
    onRestart: (_world, node, start) => {
      // A corrupted disk may have lost any data, so it is not checked here.
      if (start.found === null || node.tainted) return;
      if (start.found.recovering !== null) {
        // Recovery mode is for nodes that have lost data, and a node in that mode cannot vote. If a
        // mere crash triggered the mode, no leader could be elected after all nodes lost power.
        throw new Violation(
          'I8',
          `${node.id} starts in recovery mode despite an intact disk: ${start.found.recovering}`,
        );
      }
      requireKept(node, start, start.found);
    },
  };
}

/** Describes the non-durable state that a message depends on; null if there is none. */
function missingFor(node: WatchedNode, message: Message): string | null {
  const { durable } = node;
  const { term, vote } = durable.hardState;
  switch (message.kind) {
    case 'vote':
      if (term < message.term) return `term ${message.term}`;
      return term === message.term && vote !== node.id ? 'the vote for itself' : null;
    case 'vote-reply':
      if (!message.granted) return null;
      if (term < message.term) return `term ${message.term}`;
      return term === message.term && vote !== message.to ? `the vote for ${message.to}` : null;
    case 'append-reply':
      if (message.hint !== null) return null;
      if (term < message.term) return `term ${message.term}`;
      return isEntryDurable(node, message) ? null : `entry ${message.index}`;
    default:
      return null;
  }
}

/** Whether the disk has the acknowledged entry itself, and not an older one at the same index. */
function isEntryDurable(
  { durable, submitted }: WatchedNode,
  reply: { readonly index: number; readonly term: number },
): boolean {
  if (durable.last < reply.index) return false;
  // If the term has changed since the reply was created, a new leader may have legitimately
  // replaced the entry. Skip the comparison in that case.
  if (submitted.hardState.term !== reply.term) return true;
  const term = submitted.termAt(reply.index);
  return term === null || durable.holds(reply.index, term);
}

function requireKept(node: WatchedNode, { pending }: Restart, found: RecoveredState): void {
  const { durable } = node;
  const states = [durable.hardState, ...pending.flatMap(({ hardState }) => hardState ?? [])];
  const { term, vote } = found.hardState;
  if (!states.some((state) => state.term === term && state.vote === vote)) {
    throw new Violation(
      'I8',
      `${node.id} restarts with term ${term} and vote ${String(vote)}, but had synced term ` +
        `${durable.hardState.term} and vote ${String(durable.hardState.vote)}`,
    );
  }
  const mark = found.mark?.index ?? 0;
  const marks = [durable.mark.index, ...pending.flatMap((write) => marksOf(write))];
  if (!marks.includes(mark)) {
    throw new Violation(
      'I8',
      `${node.id} restarts with a log that starts after index ${mark}, expected ${marks[0]}`,
    );
  }
  if (pending.some(({ installed }) => installed?.index === mark)) return;
  const replacedFrom = Math.min(
    Infinity,
    ...pending.flatMap(({ entries }) => entries[0]?.index ?? []),
  );
  for (let index = mark + 1; index <= durable.last; index++) {
    const term = found.entries[index - mark - 1]?.term ?? null;
    if (term === durable.termAt(index) || index >= replacedFrom) continue;
    throw new Violation(
      'I8',
      `${node.id} restarts with ${term === null ? 'no entry' : `term ${term}`} ` +
        `at index ${index}, ` +
        `but its synced log had term ${String(durable.termAt(index))} there and ended at ` +
        `index ${durable.last}`,
    );
  }
}

function marksOf({ installed, compacted }: Write): number[] {
  return [installed, compacted].flatMap((mark) => (mark === null ? [] : [mark.index]));
}
