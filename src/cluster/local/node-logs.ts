/** How far the logs of a node go. `quorlite recover` compares the survivors by this. */

import type { ClusterId, GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { decodeEntry } from '../../database/state/entry.ts';
import { logEndOf, unappliedIn } from '../../replication/host/groups/hosted-group.ts';
import type { NodeHost } from '../../replication/host/node-host.ts';
import type { Config } from '../../replication/raft/config.ts';
import type { Entry, Position } from '../../replication/raft/entry.ts';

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

/** Returns the time of the last write in a database or in its log, or 0 if there is none. */
export function lastWriteMsOf(machine: DatabaseMachine | null, log: readonly Entry[]): number {
  const applied = machine?.applied ?? 0;
  const last = log.findLast(({ kind, index }) => kind === 'normal' && index > applied);
  const entry = last === undefined ? null : decodeEntry(last.data);
  return entry === null || entry === 'newer' ? (machine?.lastCommitMs ?? 0) : entry.clockMs;
}
