import type { DatabaseStatus } from '../../database/requests/request.ts';
import type { SqliteFacts } from '../../database/state/shared-sqlite.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { NodeOptions } from './node-options.ts';

/** The state machine's fields that appear in the status. */
export interface MachineView {
  readonly sqlite: SqliteFacts;
  /** The size of the database as of the latest commit. */
  readonly bytes: number;
  /** The index of the last entry that changed the database. */
  readonly changedIndex: Index;
}

/**
 * The inputs of `databaseStatus`. `replica` and `machine` are null while the node has no database.
 * `machine` is also null on a witness, which is a node that votes but stores no user data.
 */
export interface StatusParts {
  readonly options: NodeOptions;
  readonly version: string;
  readonly node: OpenedNode;
  readonly machine: MachineView | null;
  readonly replica: Replica | null;
}

/** Returns the status of a database on this node, as shown by `/status`. */
export function databaseStatus(parts: StatusParts): DatabaseStatus {
  const { options, version, node, machine, replica } = parts;
  const { host } = node;
  const journal = node.storage.journal.status();
  return {
    nodeId: host.self.id,
    clusterId: host.cluster ?? '',
    incarnation: host.self.incarnation,
    group: replica?.group ?? null,
    version,
    ...replicaStatus(parts),
    directory: options.directory,
    databasePath:
      replica === null || machine === null
        ? ''
        : `${node.storage.directory.databaseLocation(replica.group)}/main.db`,
    databaseBytes: machine?.bytes ?? 0,
    changedIndex: machine?.changedIndex ?? 0,
    // Always 0, because commits are written to the replicated log instead of SQLite's WAL file.
    walBytes: 0,
    sqlite: machine?.sqlite ?? { version: '', compileOptions: [], functionNames: [] },
    electionTimeoutMs: options.electionTimeoutMs,
    heartbeatIntervalMs: options.heartbeatIntervalMs,
    syncMsMean: journal.syncMs,
    diskLow: node.space.low,
    databases: host.groups.count,
    databasesAwake: host.groups.awake,
  };
}

type ReplicaStatus = Pick<
  DatabaseStatus,
  | 'role'
  | 'term'
  | 'leader'
  | 'firstIndex'
  | 'lastIndex'
  | 'commitIndex'
  | 'appliedIndex'
  | 'snapshotIndex'
  | 'logBytes'
  | 'recovering'
  | 'leaderContactAgeMs'
  | 'peers'
  | 'voter'
>;

function replicaStatus({ replica, node }: StatusParts): ReplicaStatus {
  if (replica === null) {
    return {
      role: 'joining',
      term: 0,
      leader: null,
      firstIndex: 0,
      lastIndex: 0,
      commitIndex: 0,
      appliedIndex: 0,
      snapshotIndex: 0,
      logBytes: 0,
      recovering: false,
      leaderContactAgeMs: Infinity,
      peers: 0,
      voter: false,
    };
  }
  const raft = replica.core.status();
  const { voters, votersOutgoing, members } = raft.config;
  const { id } = node.host.self;
  const isMember = replica.isOutside || members.some((member) => member.id === id);
  const known = members.find((member) => member.id === replica.leadership.leader) ?? null;
  const leader = isMember ? known : null;
  return {
    role: raft.role,
    term: raft.term,
    leader,
    firstIndex: raft.first,
    lastIndex: raft.last,
    commitIndex: raft.commit,
    appliedIndex: replica.applied,
    snapshotIndex: raft.first - 1,
    logBytes: replica.logBytes,
    recovering: raft.recovering,
    leaderContactAgeMs: replica.core.leaderContactAge(node.clock.now()),
    peers: members.filter((member) => member.id !== id).length,
    voter: voters.includes(id) || votersOutgoing.includes(id),
  };
}
