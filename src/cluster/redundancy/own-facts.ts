/** What this node says of its copies. An asker gets only what has changed since its last answer. */

import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { configIn } from '../../replication/host/groups/hosted-group.ts';
import {
  copyOfCatalog,
  type LoggedGroup,
  type StoredCopy,
  storedCopyOf,
} from '../../replication/host/groups/stored-copy.ts';
import type { Handoff } from '../../replication/host/handoff/handoff.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { Parts } from '../control/parts.ts';
import { isStalled } from '../control/shortages.ts';
import { type CopyFacts, sharedVoters, voterSetsOf } from './facts.ts';
import type { FactsCursor, FactsPage } from './messages.ts';

/** An answer describes at most this many groups, so that it fits the channel for small messages. */
const PAGE_GROUPS = 250;

/** After this many removed groups, the node forgets them, and each asker starts again. */
const REMOVED_MAX = 10_000;

interface Row {
  readonly revision: number;
  /** Null for a group that was removed. */
  readonly copy: CopyFacts | null;
}

/** Numbers the changes of this node's facts. It wakes no group, and does not use the disk. */
export class OwnFacts {
  /** A replaceable callback for `CopyFacts.damage` of the groups that have any. */
  damage: () => ReadonlyMap<GroupId, number> = () => new Map();
  readonly #parts: Parts;
  /** In the order of their revisions. */
  readonly #rows = new Map<GroupId, Row>();
  #series: string | null = null;
  #revision = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Returns the next changes after `cursor`. Unless it `continues` an answer, it looks first. */
  page(cursor: FactsCursor | null, continues: boolean): FactsPage {
    const { node, agent, random } = this.#parts;
    if (!continues || this.#series === null) this.#scan();
    this.#series ??= hexadecimal(random, 16);
    const since = cursor?.series === this.#series ? cursor.revision : 0;
    const copies: [GroupId, CopyFacts | null][] = [];
    let revision = since;
    for (const [group, row] of this.#rows) {
      if (copies.length === PAGE_GROUPS || revision === this.#revision) break;
      if (row.revision <= since) continue;
      copies.push([group, row.copy]);
      revision = row.revision;
    }
    const absent = node.host.identity.absent.look();
    return {
      cursor: { series: this.#series, revision },
      newest: this.#revision,
      node: {
        catalogIndex: agent.index,
        isStarting: !agent.hasMatched,
        isSick: node.opened.disks.problem !== null,
        ...(absent.length > 0 && { absent }),
      },
      copies,
    };
  }

  #scan(): void {
    const { groups, requests } = this.#parts.node.host;
    const clusterReplica = requests.replica;
    if (this.#rows.size > groups.count + REMOVED_MAX) {
      this.#rows.clear();
      this.#series = null;
    }
    const damaged = this.damage();
    const { handoff = null } = this.#parts.node.opened;
    const isNodeStalled = isStalled(this.#parts.node);
    if (clusterReplica !== undefined) {
      const stored = { ...copyOfCatalog(clusterReplica), hasGivenUp: isNodeStalled };
      const damage = damaged.get(CLUSTER_GROUP) ?? 0;
      this.#note(CLUSTER_GROUP, { ...stored, ...ofReplica(clusterReplica, stored.commit), damage });
    }
    const all = this.#storedGroups();
    for (const [group, hosted] of all) {
      const stored = usableCopyOf(hosted, handoff, isNodeStalled);
      const damage = damaged.get(group) ?? 0;
      const before = this.#rows.get(group)?.copy ?? null;
      const isResting = hosted.open === null && before?.isLeading === false;
      if (isResting && before.damage === damage && isSameCopy(before, stored)) continue;
      this.#note(group, { ...stored, ...ofGroup(hosted, stored.commit), damage });
    }
    for (const [group, { copy }] of this.#rows)
      if (copy !== null && group !== CLUSTER_GROUP && !all.has(group)) this.#note(group, null);
  }

  /** After a crash, the journal has groups that the catalog names only once it has caught up. */
  #storedGroups(): ReadonlyMap<GroupId, LoggedGroup> {
    const { agent, node } = this.#parts;
    if (agent.isCurrent) return node.host.groups.all;
    const { storage } = node.opened;
    const all = new Map<GroupId, LoggedGroup>(node.host.groups.all);
    for (const group of storage.groups) {
      if (group === CLUSTER_GROUP || group <= agent.catalog.newestId) continue;
      if (!all.has(group))
        all.set(group, { plan: { group }, open: null, log: storage.restored(group) });
    }
    return all;
  }

  #note(group: GroupId, copy: CopyFacts | null): void {
    const before = this.#rows.get(group)?.copy ?? null;
    if (before !== null && copy !== null && isSameCopy(before, copy)) return;
    this.#rows.delete(group);
    this.#revision++;
    this.#rows.set(group, { revision: this.#revision, copy });
  }
}

type LogFacts = Pick<CopyFacts, 'commitTerm' | 'isLeading' | 'voters'>;

/** On a witness, `hasGivenUp` says what its handoff has dropped. */
function usableCopyOf(
  hosted: LoggedGroup,
  handoff: Handoff | null,
  isNodeStalled: boolean,
): StoredCopy {
  const stored = storedCopyOf(hosted, handoff);
  if (handoff !== null) return stored;
  const isBehind = isNodeStalled || hosted.open?.group.replica.room.isBehind === true;
  return isBehind ? { ...stored, hasGivenUp: true } : stored;
}

function ofGroup({ open, log }: LoggedGroup, commit: Index): LogFacts {
  if (open !== null) return ofReplica(open.group.replica, commit);
  const committed = log?.entries.findLast(({ index }) => index === commit) ?? log?.mark;
  const voters = voterSetsOf(log === null ? EMPTY_CONFIG : configIn(log), false);
  return { commitTerm: committed?.term ?? 0, isLeading: false, voters: sharedVoters(voters) };
}

function ofReplica({ core, group }: Replica, commit: Index): LogFacts {
  const status = core.status();
  // The term is unknown while the journal writes the mark of a snapshot.
  const commitTerm = core.term(commit) ?? 0;
  const isLeading =
    status.role === 'leader' && status.term === commitTerm && status.commit === commit;
  const voters = voterSetsOf(status.config, group === CLUSTER_GROUP);
  return { commitTerm, isLeading, voters: sharedVoters(voters) };
}

/** Whether `known` agrees with each field of `now`. */
function isSameCopy(known: CopyFacts, now: StoredCopy): boolean {
  let field: keyof StoredCopy;
  for (field in now) if (field !== 'end' && known[field] !== now[field]) return false;
  return known.end.index === now.end.index && known.end.term === now.end.term;
}
