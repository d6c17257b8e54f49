/** An `error` needs action now, and a `warning` can wait for working hours. */
export type ProblemLevel = 'warning' | 'error';

/** The name of a check in `quorlite doctor`. Users' scripts match it, so a released name stays. */
export type ProblemCheck =
  | 'access'
  | 'address'
  | 'application'
  | 'archive'
  | 'backup'
  | 'certificate'
  | 'clock'
  | 'configuration'
  | 'copy'
  | 'discovery'
  | 'disk'
  | 'files'
  | 'health'
  | 'history'
  | 'identity'
  | 'kubernetes'
  | 'leader'
  | 'memory'
  | 'metrics'
  | 'node'
  | 'placement'
  | 'processor'
  | 'queue'
  | 'quorum'
  | 'recovery'
  | 'redundancy'
  | 'restarts'
  | 'restore'
  | 'secret'
  | 'setup'
  | 'sidecar'
  | 'sinks'
  | 'space'
  | 'sql'
  | 'sync'
  | 'takeover'
  | 'version'
  | 'volume'
  | 'watchdog';

/**
 * How a problem ends:
 *
 * - `cause`: the code that has raised it sees that the cause is gone. `when` continues "It ends
 *   when", for the reference.
 * - `lapse`: that code drops it with time, a restart or an unmount, even if nothing was corrected.
 * - `quiet`: it has not been raised again for `afterMs`.
 * - `dismissal`: it is a loss, which the cluster stores until the operator dismisses it.
 *
 * A problem can lapse or fall quiet before anybody has seen it. So such a kind must say why it is
 * no loss of acknowledged data, in `whyNoLoss`. If no such sentence is true, it ends by dismissal.
 */
export type ProblemEnding =
  | { readonly by: 'cause'; readonly when: string }
  | { readonly by: 'lapse'; readonly when: string; readonly whyNoLoss: string }
  | { readonly by: 'quiet'; readonly afterMs: number; readonly whyNoLoss: string }
  | { readonly by: 'dismissal' };

/** A row of the table of problems. Its texts have no last full stop. */
export interface ProblemDefinition {
  readonly level: ProblemLevel;
  readonly check: ProblemCheck;
  /** What is wrong, without particulars. It is the message in the log. */
  readonly title: string;
  /** What the operator can do. */
  readonly remedy: string;
  readonly ends: ProblemEnding;
  /** The page that says more, as `quorlite help` takes it: a file name without its folder. */
  readonly page?: string;
  /** For so long, the state is not yet a problem, because a start or an election explains it. */
  readonly patienceMs?: number;
  /** The kinds that explain this one. No kind may follow from itself, not even through others. */
  readonly follows?: {
    /** Causes that count only on the same node, or on the node that is the subject. */
    readonly here?: readonly string[];
    readonly anywhere?: readonly string[];
    /** Whether the message says more than the cause does, and is added to the cause's. */
    readonly isTold?: true;
  };
  /** Set if each node reports the same problem, which is then shown once, without a node. */
  readonly isOfCluster?: true;
  /** Set if no node can see the problem, so that only `status`, `doctor` and the console do. */
  readonly isSeenByClient?: true;
}
