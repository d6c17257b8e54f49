/** What workloads and faults are, and what the run gives them. */
import type { Draw } from '../../sim/common/random.ts';
import type { Findings } from './findings.ts';
import type { Testbed } from './testbed.ts';

/** The surroundings of one workload, or of the faults. */
export interface Scene {
  readonly testbed: Testbed;
  readonly findings: Findings;
  /** Random numbers from the seed, which nothing else draws from. */
  readonly random: Draw;
  /** The run's temporary directory, and the directory for its results. */
  readonly directory: string;
  readonly out: string;
  /** Returns the nodes of the fault that is in effect, or none. */
  readonly faultyNodes: () => readonly number[];
  /** Adds a request that a node has answered to the plot of latency. */
  readonly onLatency: (answered: { readonly node: number; readonly ms: number }) => void;
}

/** Creates its databases and declares its checks, before the first fault. */
export type Workload = (scene: Scene) => Promise<Traffic>;

/** The clients of a workload. */
export interface Traffic {
  readonly loops: readonly Loop[];
  /** Makes the last checks, after all faults are repaired and all loops have ended. */
  readonly finish: () => Promise<void> | void;
}

/** A client that repeats one operation. It must succeed again after each fault. */
export interface Loop {
  /** Loops with the same name are counted together. */
  readonly name: string;
  /** The mean time from the start of one step to that of the next, unless a step takes longer. */
  readonly everyMs: number;
  /** Rejects with a `QuorliteError` if the operation fails. Any other error ends the run. */
  readonly step: () => Promise<void>;
}

/** A kind of fault. The run injects one at a time into a healthy cluster. */
export interface Fault {
  readonly name: string;
  /** Must not end the process of `STEADY_NODE`. Rejects if the fault has no effect. */
  readonly inject: (scene: Scene) => Promise<InjectedFault> | InjectedFault;
}

/** A fault that is in effect. */
export interface InjectedFault {
  readonly nodes: readonly number[];
  /** What is done to the nodes, such as "cannot send". */
  readonly text: string;
  /** Ends the fault. It removes the exits that it has caused from `cluster.exits`. */
  readonly repair: () => Promise<void> | void;
}
