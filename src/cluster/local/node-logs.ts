/** How far the logs of a node go. `quorlite recover` compares the survivors by this. */

import type { ClusterId, GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import { checkpointIn } from '../../database/history/checkpoint-moment.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { decodeEntry, isUnfinishedEntry } from '../../database/state/entry.ts';
import { logEndOf, unappliedIn } from '../../replication/host/groups/hosted-group.ts';
import { endOf } from '../../replication/host/groups/sleep.ts';
import { copyOfCatalog, type StoredCopy } from '../../replication/host/groups/stored-copy.ts';
import type { NodeHost } from '../../replication/host/node-host.ts';
import { CLUSTER_GROUP, type StoredData } from '../../replication/host/node-ports.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import type { Config } from '../../replication/raft/config.ts';
import type { Position } from '../../replication/raft/entry.ts';
import type { StoredEntries } from '../../replication/raft/stored-entries.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { INDEX_GAP } from './log-indexes.ts';

/** The name under which a recovery shows the catalog. */
export const CATALOG_NAME = '(list of databases)';

/** What a node has of the catalog, or of a database that is on all nodes. */
export interface LogCopy extends StoredCopy {
  readonly name: string;
  /** No later entry changes the data. */
  readonly lastWrite: Position;
}

/** The document of `GET /debug/logs`. */
export interface NodeLogs {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly cluster: ClusterId | null;
  readonly config: Config;
  readonly isWitness: boolean;
  /** The time of its last write, or 0. A running node may miss those of sleeping databases. */
  readonly lastWriteMs: number;
  readonly ends: Readonly<Record<GroupId, Position>>;
  /** Release 0.6 leaves it out. */
  readonly copies?: Readonly<Record<GroupId, LogCopy>>;
  /** The members to which it is connected. Release 0.6 leaves it out. */
  readonly connected?: readonly NodeId[];
}

/** Describes a running node. It needs no majority, and wakes no database. */
export function logsOf(host: NodeHost, machines: ReadonlyMap<GroupId, DatabaseMachine>): NodeLogs {
  const ends: Record<GroupId, Position> = {};
  let lastWriteMs = 0;
  for (const [group, hosted] of host.groups.all) {
    const end = logEndOf(hosted);
    const entries = hosted.log?.entries ?? unappliedIn(hosted);
    if (end !== null) ends[group] = { term: end.term, index: end.index };
    lastWriteMs = Math.max(lastWriteMs, lastWriteMsOf(machines.get(group) ?? null, entries));
  }
  const { cluster, config } = host;
  const { id, incarnation, role } = host.self;
  return { id, incarnation, cluster, config, isWitness: role === 'witness', lastWriteMs, ends };
}

/** Describes the data of a node, also before it has opened any database. */
export function storedDataOf(
  node: () => OpenedNode,
  machines: ReadonlyMap<GroupId, DatabaseMachine>,
): StoredData {
  const logsAtStart = () => {
    const { storage } = node();
    const groups = storage.groups.filter((group) => group !== CLUSTER_GROUP);
    return groups.flatMap((group) => storage.restored(group) ?? []);
  };
  return {
    lastWriteMs: () => {
      const { host, disk, storage } = node();
      let lastMs = logsOf(host, machines).lastWriteMs;
      for (const group of new Set([...storage.groups, ...host.groups.all.keys()])) {
        const path = `${storage.directory.path}/databases/${group}/main.state`;
        if (disk.exists(path)) lastMs = Math.max(lastMs, checkpointIn(disk, path).clockMs);
      }
      for (const { entries } of logsAtStart())
        lastMs = Math.max(lastMs, lastWriteMsOf(null, entries));
      return lastMs;
    },
    mayBeRecovered: () => logsAtStart().some((log) => endOf(log).index >= INDEX_GAP),
  };
}

/** Describes the catalog of a running node, and each group for which `nameOf` has a name. */
export function logCopiesOf(
  { groups, requests }: NodeHost,
  nameOf: (group: GroupId) => string | null,
): Record<GroupId, LogCopy> {
  const copies: Record<GroupId, LogCopy> = {};
  const catalog = requests.replica;
  if (catalog !== undefined)
    copies[CLUSTER_GROUP] = {
      ...copyOfCatalog(catalog),
      name: CATALOG_NAME,
      lastWrite: lastWriteIn(catalog),
    };
  for (const [group, hosted] of groups.all) {
    const { open, log } = hosted;
    const name = nameOf(group);
    if (name === null) continue;
    const lastWrite =
      open === null
        ? lastWriteAmong(log?.entries ?? [], log?.mark ?? null)
        : lastWriteIn(open.group.replica);
    copies[group] = { ...groups.copyOf(hosted), name, lastWrite };
  }
  return copies;
}

/** Returns the time of the last whole transaction in a database or in its log, or else 0. */
export function lastWriteMsOf(machine: DatabaseMachine | null, log: StoredEntries): number {
  const applied = machine?.applied ?? 0;
  const last = log.findLast(
    (one) => one.kind === 'normal' && one.index > applied && !isUnfinishedEntry(one.data),
  );
  const entry = last === undefined ? null : decodeEntry(last.data);
  return entry === null || entry === 'newer' ? (machine?.lastCommitMs ?? 0) : entry.clockMs;
}

function lastWriteIn({ core }: Replica): Position {
  const index = core.lastCommand(core.last);
  return { index, term: core.term(index) ?? 0 };
}

/** Any entry up to the `start` of a log may have been a write. */
function lastWriteAmong(entries: StoredEntries, start: Position | null): Position {
  const last = entries.findLast(({ kind }) => kind === 'normal') ?? start;
  return { index: last?.index ?? 0, term: last?.term ?? 0 };
}
