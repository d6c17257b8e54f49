import type { NodeId } from '../src/base/ids.ts';
/**
 * Deliberate bugs. Each is switched on by name, here and nowhere else, by bending what goes in and
 * out of the real code; a simulator is worth what it finds of them.
 */
import type { NodeHost } from '../src/host/node-host.ts';
import type { NodeJournal } from '../src/host/node-ports.ts';
import type { PageVersions } from '../src/pages/versions.ts';
import type { Raft } from '../src/raft/raft.ts';
import type { Machine } from '../src/replica/machine.ts';
import type { Replica } from '../src/replica/replica.ts';
import type { Disk } from '../src/storage/disk.ts';
import type { MachineDisk } from './disk.ts';
import type { MachineRule } from './model-machine.ts';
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
import type { Found } from './watch.ts';

/** A node that is bent. */
export interface Bent {
  readonly number: number;
  readonly id: NodeId;
}

/** A deliberate bug: any of these hooks, on every node. */
export interface Mutation {
  readonly name: string;
  /** What is wrong, in the words of the rule that is broken. */
  readonly what: string;
  /** It is found within this many seeds. */
  readonly seeds: number;
  /** What a run needs for the bug to matter. */
  readonly setup?: Partial<Setup>;
  /** What goes wrong besides, so that its moment comes. */
  readonly faults?: readonly Fault[];
  /** The rule that the model machine breaks. */
  readonly breaks?: MachineRule;
  /** Bends the page versions of the real machine, which the setup must name. */
  pages?(versions: PageVersions): void;
  /** Invariants that are not asked: others find the bug, too. */
  readonly unasked?: readonly string[];
  /** Bends the disk itself, once. */
  machineDisk?(disk: MachineDisk, bent: Bent): void;
  disk?(disk: Disk, bent: Bent): Disk;
  /** What recovery hands to the core, after the invariants saw the truth. */
  restored?(found: Found | null, bent: Bent): Found | null;
  journal?(journal: NodeJournal, bent: Bent): NodeJournal;
  machine?(machine: Machine, bent: Bent): Machine;
  core?(raft: Raft, bent: Bent): void;
  replica?(replica: Replica, bent: Bent): void;
  /** The same of the second group. */
  second?(replica: Replica, bent: Bent): void;
  host?(host: NodeHost, bent: Bent): void;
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
  ...chainMutations,
];
