/**
 * Runs nodes as child processes, for `dev`, `demo` and tests.
 *
 * Each child has its own process group, so that Ctrl-C in a terminal reaches only the parent. A
 * child exits when its IPC channel closes, so that it does not outlive a killed parent.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';

import type { Address, NodeId } from '../base/pure/ids.ts';
import { programFile } from '../base/system/package-files.ts';
import { runtimeDescriptor, runtimePath } from '../base/system/runtime.ts';

/** The settings with which one node process is started. */
export interface NodeSpec {
  readonly id: NodeId;
  readonly directory: string;
  readonly http: Address;
  readonly peer: Address;
  /** The script to run instead of this package's, such as that of another version. */
  readonly program?: string | undefined;
  /** The subcommand to run instead of `serve`. It must accept the options of `serve`. */
  readonly command?: 'sidecar' | 'run';
  /** Arguments to append to the node's command line, after its id, directory and addresses. */
  readonly args: readonly string[];
  /**
   * Words to put before the node's command line, to run it through a tool such as `nsenter`. The
   * tool must replace itself with the node (exec).
   */
  readonly prefix: readonly string[];
}

/** A line of a node's output. */
export interface NodeLine {
  readonly id: NodeId;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** How a process ended; `code` is null when a signal ended it. */
export interface NodeExit {
  readonly id: NodeId;
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The last lines on stderr, which usually explain the exit. */
  readonly lastLines: readonly string[];
}

/** Callbacks for the output and the exit of a node process. */
export interface NodeEvents {
  readonly onLine: (line: NodeLine) => void;
  /** Called on every exit, expected or not. */
  readonly onExit: (exit: NodeExit) => void;
}

/** The environment variable that makes a child exit when its IPC channel closes. */
export const SUPERVISED_VARIABLE = 'QUORLITE_SUPERVISED';

const HOST = '127.0.0.1';
const LAST_LINES_MAX = 10;
/** Directory for Node.js's compile cache, which halves the startup time of a node. */
const CODE_CACHE = '.code-cache';

/**
 * Returns the settings for the nodes of a local cluster. The nodes are named n1, n2 and so on, and
 * each stores its data in its own subdirectory of `directory`.
 */
export function localCluster(settings: {
  readonly directory: string;
  /** Two ports per node: the HTTP port, then the peer port. */
  readonly ports: readonly number[];
  readonly args: readonly string[];
}): readonly NodeSpec[] {
  const count = settings.ports.length / 2;
  const address = (at: number): Address => `${HOST}:${settings.ports[at] ?? 0}`;
  const peers = Array.from({ length: count }, (_, node) => address(2 * node + 1));
  return peers.map((peer, node) => ({
    id: `n${node + 1}`,
    directory: path.join(settings.directory, `n${node + 1}`),
    http: address(2 * node),
    peer,
    args: ['--bootstrap-expect', String(count), '--join', peers.join(','), ...settings.args],
    prefix: [],
  }));
}

/** Returns the arguments that give a node an election timeout. Null leaves it as it is. */
export function electionArguments(timeoutMs: number | null): string[] {
  return timeoutMs === null ? [] : [`--election-timeout=${timeoutMs}ms`];
}

/** Returns the script path and arguments that start a node. */
export function nodeCommand(spec: NodeSpec): readonly string[] {
  const program = spec.program ?? fileURLToPath(programFile('cli/main'));
  const addresses = ['--http', spec.http, '--peer', spec.peer];
  return [
    program,
    spec.command ?? 'serve',
    '--id',
    spec.id,
    '--data',
    spec.directory,
    ...addresses,
    ...spec.args,
  ];
}

/** Controls the child process of one node. The node can be restarted after it has exited. */
export class NodeProcess {
  readonly spec: NodeSpec;
  readonly #events: NodeEvents;
  #child: ChildProcess | null = null;
  #exited: Promise<NodeExit> | null = null;
  #listening: Promise<void> | null = null;

  constructor(spec: NodeSpec, events: NodeEvents) {
    this.spec = spec;
    this.#events = events;
  }

  get running(): boolean {
    return this.#child !== null;
  }

  /** The process id; null when it is not running. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** The base URL of the node's HTTP API. */
  get url(): string {
    return `http://${this.spec.http}`;
  }

  /**
   * Starts the node unless it is already running. Later calls to `started()` and `exited()` wait
   * for the new process.
   */
  start(): void {
    if (this.#child !== null) return;
    const words = [...this.spec.prefix, runtimePath(4), ...nodeCommand(this.spec)];
    const [program = process.execPath, ...args] = words;
    const child = spawn(program, args, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc', runtimeDescriptor()],
      detached: true,
      env: childEnvironment(path.join(path.dirname(this.spec.directory), CODE_CACHE)),
    });
    this.#child = child;
    const lastLines: string[] = [];
    this.#readLines('stdout', child.stdout, () => undefined);
    this.#readLines('stderr', child.stderr, (line) => {
      lastLines.push(line);
      if (lastLines.length > LAST_LINES_MAX) lastLines.shift();
    });
    const listening = Promise.withResolvers<void>();
    const exited = Promise.withResolvers<NodeExit>();
    this.#listening = listening.promise;
    this.#exited = exited.promise;
    // Node's watch mode and preloaded modules send messages too.
    child.on('message', (message: { readonly kind?: unknown } | null) => {
      if (message?.kind === 'listening') listening.resolve();
    });
    child.on('error', (error) => lastLines.push(error.message));
    // Use `close` instead of `exit`, because `close` fires only after all output has been read.
    child.once('close', (code, signal) => {
      this.#child = null;
      const exit = { id: this.spec.id, code, signal, lastLines };
      listening.resolve();
      exited.resolve(exit);
      this.#events.onExit(exit);
    });
  }

  /** Resolves with true when the node is listening, or with false if it exited first. */
  async started(): Promise<boolean> {
    await this.#listening;
    return this.running;
  }

  /** Waits for the process to exit. Resolves with null if it was never started. */
  async exited(): Promise<NodeExit | null> {
    return this.#exited;
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /** Sends SIGTERM, then SIGKILL if the process has not exited within `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    if (this.#child === null) return;
    this.#child.kill('SIGTERM');
    const timer = setTimeout(() => this.#child?.kill('SIGKILL'), graceMs);
    await this.#exited;
    clearTimeout(timer);
  }

  #readLines(
    stream: NodeLine['stream'],
    source: Readable | null,
    keep: (text: string) => void,
  ): void {
    if (source === null) return;
    createInterface({ input: source, crlfDelay: Infinity }).on('line', (text) => {
      keep(text);
      this.#events.onLine({ id: this.spec.id, stream, text });
    });
  }
}

/** Describes how a process exited. */
export function describeExit(exit: NodeExit): string {
  if (exit.signal !== null) return `was killed by ${exit.signal}`;
  return exit.code === 0 ? 'stopped' : `stopped with exit code ${exit.code ?? 'unknown'}`;
}

/** Builds a child's environment without the `QUORLITE_*` options, which are for the parent. */
function childEnvironment(codeCache: string): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('QUORLITE_') || name === 'QUORLITE_DEBUG',
  );
  return {
    NODE_COMPILE_CACHE: codeCache,
    ...Object.fromEntries(kept),
    [SUPERVISED_VARIABLE]: '1',
  };
}
