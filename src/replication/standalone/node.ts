import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { decodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import { isBytes } from '../../base/pure/realms.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import { type OpenedNode, openNode } from '../host/open-node.ts';
import type { Answer } from '../peer/calls.ts';
import type { Replica } from '../replica/replica.ts';
import { CommandMachine } from './command-machine.ts';
import { FileState } from './file-state.ts';
import { hostOptions, type RaftNodeOptions } from './options.ts';
import { Proposer } from './proposer.ts';

/**
 * Maximum command size. It is limited because log entries are kept in memory, and because sending a
 * large entry delays heartbeats.
 */
export const COMMAND_BYTES_MAX: number = 8 * 1024 * 1024;

/** Maximum number of pending calls per node. Further calls are rejected. */
const CALLS_MAX = 16_384;
const TIMEOUT_MS = 10_000;
const RETRY_MS = 20;

/** How long a call may take. */
export interface WaitOptions {
  /** The timeout of the call, including retries. Default: 10 seconds. */
  readonly timeoutMs?: number;
}

/** The options of `RaftNode.propose`. */
export interface ProposeOptions extends WaitOptions {
  /**
   * An idempotency key from `newKey`. If the key was used before, the command is not applied again,
   * and the call returns the original result.
   */
  readonly key?: string;
}

/** A node of the cluster. */
export interface RaftMember {
  readonly id: NodeId;
  readonly address: Address;
  readonly isVoter: boolean;
}

/** The components that are created once the node has joined a cluster. */
interface Joined {
  readonly replica: Replica;
  readonly proposer: Proposer;
}

type Attempt = (joined: Joined, timeoutMs: number, answer: Answer) => void;

/** One node of a cluster that replicates a `StateMachine`. See docs/reference/raft.md. */
export class RaftNode implements AsyncDisposable {
  readonly #stopped = Promise.withResolvers<Error | null>();
  #opened: OpenedNode | null = null;
  #joined: Joined | null = null;
  #closing: Promise<void> | null = null;
  #failure: Error | null = null;
  #calls = 0;

  /**
   * Restores the node's state from its data directory, and starts listening. This does not wait for
   * other nodes. To wait until the cluster is available, call `read`.
   *
   * @example
   * const node = await RaftNode.open({ machine, directory: 'data' });
   */
  static async open(options: RaftNodeOptions): Promise<RaftNode> {
    const self = new RaftNode();
    const joined = Promise.withResolvers<null>();
    let machine: CommandMachine;
    self.#opened = await openNode({
      ...hostOptions(options),
      openMachine: (_group, place) => {
        machine = new CommandMachine(new FileState(options.machine, place));
        return Promise.resolve(machine);
      },
      events: {
        onEntered: ({ replica }) => {
          self.#joined = { replica, proposer: new Proposer(self.#node, replica, machine) };
          joined.resolve(null);
        },
        onAwake: () => {},
        onAsleep: () => {},
        onStopped: (error) => {
          self.#failure = error;
          if (self.#opened !== null) SYSTEM_CLOCK.soon(() => void self.close());
        },
      },
    });
    if (self.#failure === null && self.#node.start()) {
      await Promise.race([joined.promise, self.stopped]);
    }
    if (self.#failure === null) return self;
    await self.close();
    throw self.#failure;
  }

  get id(): NodeId {
    return this.#node.host.self.id;
  }

  /** The current leader as seen by this node, or null if no leader is known. */
  get leader(): NodeId | null {
    return this.#closing === null ? (this.#joined?.replica.leadership.leader ?? null) : null;
  }

  /** The cluster members as seen by this node. */
  get members(): readonly RaftMember[] {
    const { members, voters } = this.#node.host.config;
    return members.map(({ id, peerAddress: address }) => ({
      id,
      address,
      isVoter: voters.includes(id),
    }));
  }

  /**
   * Resolves once the node has stopped. The value is the error that stopped it, or null after a
   * clean `close`.
   */
  get stopped(): Promise<Error | null> {
    return this.#stopped.promise;
  }

  /**
   * Replicates a command to all nodes and resolves with the leader's result. Works on any node.
   * @throws {QuorliteError} With the codes `unknown-outcome` and `forgotten`, the command may have
   * been applied. With any other code, this call applied nothing.
   *
   * @example
   * const result = await node.propose(Buffer.from('increment'), { key: newKey() });
   */
  async propose(command: Uint8Array, options: ProposeOptions = {}): Promise<Uint8Array> {
    if (!isBytes(command)) throw new TypeError('A command must be a Uint8Array');
    if (command.length > COMMAND_BYTES_MAX) {
      const text = `Cannot propose ${command.length} bytes: the limit is ${COMMAND_BYTES_MAX}`;
      throw new QuorliteError('too-large', text);
    }
    const request = { key: options.key ?? '', command: new Uint8Array(command) };
    return await this.#retry('propose a command', options, ({ proposer }, timeoutMs, answer) => {
      proposer.propose(request, timeoutMs, answer);
    });
  }

  /**
   * Waits until this node has applied every command that was acknowledged before the call. Reading
   * the local state machine afterwards is linearizable. Nothing is written to the log.
   *
   * @example
   * await node.read();
   * console.log(machine.count);
   */
  async read(options: WaitOptions = {}): Promise<void> {
    await this.#retry('read', options, ({ replica }, timeoutMs, answer) => {
      replica.read(this.#node.clock.now() + timeoutMs, ({ kind }) => {
        const error = 'no-leader: this node could not confirm with a leader that it is up to date';
        answer(kind === 'ready' ? null : error, NO_BYTES);
      });
    });
  }

  /**
   * Removes a node from the cluster. If that node is running, it stops with the error `not-member`.
   *
   * @example
   * await node.remove('10.0.0.3:7000');
   */
  async remove(id: NodeId, options: WaitOptions = {}): Promise<void> {
    await this.#retry(`remove ${id}`, options, (_joined, timeoutMs, answer) => {
      this.#node.host.requests.remove(id, timeoutMs, (error) => answer(error, NO_BYTES));
    });
  }

  /**
   * Compacts the log. Waits until the committed entries are applied, then starts to replace them
   * with a snapshot. If writing the snapshot fails, the node stops.
   *
   * @example
   * await node.compact();
   */
  async compact(): Promise<void> {
    if (this.#joined === null) return;
    const { replica } = this.#joined;
    await new Promise<void>((resolve) => void replica.whenApplied(replica.raft.commit, resolve));
    replica.compact(0, () => {});
  }

  /**
   * Stops the node, first transferring leadership if it is the leader. The node remains a cluster
   * member. Errors are reported through the `stopped` promise.
   *
   * @example
   * await node.close();
   */
  close(): Promise<void> {
    this.#closing ??= this.#node.stop().then(
      () => this.#stopped.resolve(this.#failure),
      (error: unknown) => this.#stopped.resolve(this.#failure ?? QuorliteError.from(error, 'disk')),
    );
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #node(): OpenedNode {
    return must(this.#opened, () => 'Use RaftNode.open() instead of new RaftNode()');
  }

  /**
   * Repeats `attempt` while there is no leader. If `options` has an idempotency key, also repeats
   * an attempt that may or may not have been applied.
   */
  async #retry(what: string, options: ProposeOptions, attempt: Attempt): Promise<Uint8Array> {
    const { clock } = this.#node;
    const { timeoutMs = TIMEOUT_MS, key = '' } = options;
    if (!(timeoutMs > 0 && timeoutMs < 2 ** 31))
      throw new RangeError('timeoutMs must be greater than 0 and less than 2^31');
    const deadline = clock.now() + timeoutMs;
    let unknown: string | null = null;
    this.#calls++;
    try {
      for (;;) {
        const result = await this.#attempt(attempt, Math.max(1, Math.ceil(deadline - clock.now())));
        if (typeof result !== 'string') return result;
        const isUnknown = result.startsWith('unknown-outcome:');
        // This attempt may have been applied. If the retries fail too, report `unknown-outcome`,
        // because their errors would wrongly tell the caller that nothing was applied.
        if (isUnknown) unknown = result;
        const mayRepeat = isUnknown ? key !== '' : /^not?-leader:/.test(result);
        if (!mayRepeat || clock.now() + RETRY_MS >= deadline) {
          const { code, message: reason } = decodeError(unknown ?? result, 'unknown-outcome');
          const message = reason.startsWith('Cannot') ? reason : `Cannot ${what}: ${reason}`;
          throw new QuorliteError(code, message, { cause: this.#failure });
        }
        await sleep(clock, RETRY_MS);
      }
    } finally {
      this.#calls--;
    }
  }

  /** Makes one attempt. Resolves with its result or with an error string, `code: message`. */
  #attempt(attempt: Attempt, timeoutMs: number): Promise<Uint8Array | string> {
    return new Promise((resolve) => {
      if (this.#closing !== null) resolve('stopping: the node has stopped');
      else if (this.#calls > CALLS_MAX) resolve('overloaded: this node has too many pending calls');
      else if (this.#joined === null) resolve('no-leader: this node has not joined a cluster yet');
      else attempt(this.#joined, timeoutMs, (error, body) => resolve(error ?? body));
    });
  }
}
