import type { Disk } from '../../src/base/disk/disk.ts';
import type { NodeId } from '../../src/base/pure/ids.ts';
/**
 * Deliberate bugs, used to test that the simulator detects real ones. Each is enabled by name and
 * works by intercepting the inputs and outputs of the production code.
 */
import type { NodeHost } from '../../src/replication/host/node-host.ts';
import type { NodeJournal } from '../../src/replication/host/node-ports.ts';
import type { Raft } from '../../src/replication/raft/raft.ts';
import type { Machine } from '../../src/replication/replica/machine.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import type { PageVersions } from '../../src/sqlite/pages/versions.ts';
import type { MachineDisk } from '../common/disk.ts';
import type { ClientPort } from './client-port.ts';
import type { SimulatedMachine } from './machine-kind.ts';
import type { MachineRule } from './model-machine.ts';
import { beatMutations } from './mutations/beats.ts';
import { chainMutations } from './mutations/chain.ts';
import { coreMutations } from './mutations/core.ts';
import { executionMutations } from './mutations/execution.ts';
import { machineMutations } from './mutations/machine.ts';
import { messageMutations } from './mutations/messages.ts';
import { pageMutations } from './mutations/pages.ts';
import { promiseMutations } from './mutations/promises.ts';
import { ruleMutations } from './mutations/rules.ts';
import { stateMutations } from './mutations/state.ts';
import { storageMutations } from './mutations/storage.ts';
import type { Fault, Setup } from './plan.ts';
import type { RecoveredState } from './watch.ts';

/** The node that a mutation is applied to. */
export interface MutatedNode {
  readonly number: number;
  readonly id: NodeId;
}

/** A deliberate bug. Its hooks are applied on every node. */
export interface Mutation {
  readonly name: string;
  /** A description of the faulty behaviour. */
  readonly what: string;
  /** The simulator must detect the bug within this many runs, each with a different seed. */
  readonly seeds: number;
  /** Setup overrides that are needed to trigger the bug. */
  readonly setup?: Partial<Setup>;
  /** Additional faults that are needed to trigger the bug. */
  readonly faults?: readonly Fault[];
  /** A correctness rule to disable in the simple state machine that stands in for SQLite. */
  readonly breaks?: MachineRule;
  /** Patches the multi-version page store. Requires a setup with the SQLite state machine. */
  pages?(versions: PageVersions): void;
  /** Invariants to skip, to show that the others also detect the bug. */
  readonly skipped?: readonly string[];
  /** Patches the node's disk each time a process starts. */
  machineDisk?(disk: MachineDisk, mutated: MutatedNode): void;
  disk?(disk: Disk, mutated: MutatedNode): Disk;
  /**
   * Alters the state that a restarted node recovered from disk. The invariants check the original
   * state, and Raft receives the altered one.
   */
  restored?(found: RecoveredState | null, mutated: MutatedNode): RecoveredState | null;
  journal?(journal: NodeJournal, mutated: MutatedNode): NodeJournal;
  machine?(machine: SimulatedMachine, mutated: MutatedNode): Machine;
  core?(raft: Raft, mutated: MutatedNode): void;
  replica?(replica: Replica, mutated: MutatedNode): void;
  /** Like `replica`, but patches a database's group instead of the cluster membership group. */
  second?(replica: Replica, mutated: MutatedNode): void;
  client?(port: ClientPort): void;
  host?(host: NodeHost, mutated: MutatedNode): void;
}

/** All mutations. */
export const MUTATIONS: readonly Mutation[] = [
  ...storageMutations,
  ...stateMutations,
  ...machineMutations,
  ...pageMutations,
  ...executionMutations,
  ...messageMutations,
  ...coreMutations,
  ...promiseMutations,
  ...ruleMutations,
  ...beatMutations,
  ...chainMutations,
];
