/** What the operator chooses for the whole cluster. */
export interface Choices {
  /** Whether each node generates AUTOINCREMENT keys in blocks of its own. */
  readonly keys: 'blocks' | 'plain';
  /** What happens when a table is dropped, or loses rows without a DELETE. */
  readonly drops: 'replicate' | 'stop';
}

/** The choices of a new cluster. */
export const DEFAULT_CHOICES: Choices = { keys: 'blocks', drops: 'replicate' };

/** The choices of a cluster that release 0.2 has created. */
export const EARLIER_CHOICES: Choices = { keys: 'plain', drops: 'stop' };
