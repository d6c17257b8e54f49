import type { Index } from '../raft/entry.ts';

/**
 * The state that an application replicates. All methods are synchronous, and an exception from one
 * of them stops the node.
 *
 * @example
 * let count = 0;
 * const machine = {
 *   apply: () => Buffer.from(String(++count)),
 *   snapshot: () => Buffer.from(String(count)),
 *   restore: (bytes) => void (count = Number(Buffer.from(bytes))),
 * };
 */
export interface StateMachine {
  /**
   * Executes a committed command and returns its result. Both the result and the new state must
   * depend only on the old state and the arguments. This method must not modify its arguments.
   */
  apply(command: Uint8Array, context: CommandContext): Uint8Array;
  /** Serializes the whole state. */
  snapshot(): Uint8Array;
  /** Replaces the whole state with a snapshot, which may come from another node. */
  restore(snapshot: Uint8Array): void;
}

/** Metadata logged with a command. It is the same on all nodes and after a restart. */
export interface CommandContext {
  /** The index of the command's log entry. Commands that were batched have the same index. */
  readonly index: Index;
  /**
   * The leader's clock time, in milliseconds since 1970. It can jump backwards when the leader
   * changes.
   */
  readonly timeMs: number;
  /** 16 random bytes that the leader generated for this command. */
  readonly seed: Uint8Array;
}
