import { mkdir } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { Target } from '../load/connection.ts';
import { DqliteClient, type DqliteCluster } from '../transactions/dqlite-client.ts';
import { problemOf, Program } from './program.ts';

/** A small application that embeds a dqlite node, from Debian's go-dqlite package. */
const BINARY = 'dqlite-demo';
const HOST = '127.0.0.1';
const READY_MS = 60_000;
const POLL_MS = 100;

/** A dqlite cluster of local processes. */
export class Dqlite implements AsyncDisposable {
  readonly #programs: Program[] = [];

  /**
   * Starts nodes with dqlite's defaults. Returns the leader's address once all are voters.
   *
   * @throws {Error} on timeout, or if dqlite is not installed
   */
  async start(nodes: number, directory: string, signal: AbortSignal): Promise<Target> {
    await mkdir(directory, { recursive: true });
    const ports = await findFreePorts(2 * nodes);
    const first = { host: HOST, port: ports[0] ?? 0 };
    for (let node = 0; node < nodes; node++) {
      const [db, api] = [ports[node], ports[node + nodes]].map((port) => `${HOST}:${port}`);
      const join = node === 0 ? [] : ['--join', `${HOST}:${first.port}`];
      const args = ['--db', db ?? '', '--api', api ?? '', '--dir', directory, ...join];
      const program = new Program(BINARY, args);
      this.#programs.push(program);
      program.start();
      // Concurrent joins conflict, so add one node at a time.
      await this.#wait(first, ({ members }) => members > node, signal);
    }
    const { leader } = await this.#wait(first, ({ voters }) => voters === nodes, signal);
    return { host: HOST, port: Number(leader.split(':')[1]) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#programs.map(async (program) => program.end('SIGTERM')));
  }

  async #wait(
    node: Target,
    isReady: (cluster: DqliteCluster) => boolean,
    signal: AbortSignal,
  ): Promise<DqliteCluster> {
    for (const untilMs = performance.now() + READY_MS; performance.now() < untilMs;) {
      const problem = problemOf('dqlite', this.#programs);
      if (problem?.includes('ENOENT') === true) {
        throw new Error(`Cannot find ${BINARY}: install it (Debian: apt install go-dqlite)`);
      }
      if (problem !== null) throw new Error(problem);
      const cluster = await DqliteClient.clusterOf(node);
      if (cluster !== null && isReady(cluster)) return cluster;
      await pause(POLL_MS, undefined, { signal });
    }
    throw new Error(`Cannot measure dqlite: it is not ready after ${READY_MS / 1000} s`);
  }
}
