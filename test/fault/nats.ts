import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { findFreePorts } from '../../src/apps/cli/ports.ts';
import { type Connection, loadNats } from '../../src/cluster/sinks/nats-target.ts';
import { until } from '../cluster/nodes.ts';

interface Message<Body> {
  readonly subject: string;
  json(): Body;
}

/** The part of the NATS API needed to read a stream. */
interface StreamReader<Body> {
  readonly streams: {
    getMessage(name: string, query: { readonly seq: number }): Promise<Message<Body> | null>;
  };
}

/** A real NATS server, whose stored messages survive a restart. */
export class NatsServer implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorlite-nats-'));
  readonly #port: number;
  #process: ChildProcess;

  constructor(port: number) {
    this.#port = port;
    this.#process = this.#spawn();
  }

  static async start(): Promise<NatsServer> {
    const [port = 0] = await findFreePorts(1);
    const server = new NatsServer(port);
    await (await server.#connect()).close();
    return server;
  }

  get url(): string {
    return `nats://127.0.0.1:${this.#port}`;
  }

  /** Kills the server with SIGKILL and starts it again. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#process = this.#spawn();
  }

  /** Yields the messages of a stream from the beginning, waiting for each to arrive. */
  async *messages<Body>(stream: string): AsyncGenerator<Message<Body>> {
    const { jetstreamManager } = await loadNats();
    const connection = await this.#connect();
    try {
      const { streams } = (await jetstreamManager(connection)) as unknown as StreamReader<Body>;
      for (let seq = 1; ; seq++)
        yield await until(
          `message ${seq}`,
          () => streams.getMessage(stream, { seq }).catch(() => null),
          60_000,
        );
    } finally {
      await connection.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#kill();
    rmSync(this.#directory, { recursive: true });
  }

  async #connect(): Promise<Connection> {
    const { connect } = await loadNats();
    return until('NATS', () => connect({ servers: this.url }).catch(() => null));
  }

  #spawn(): ChildProcess {
    const args = ['-a', '127.0.0.1', '-p', String(this.#port), '-js', '-sd', this.#directory];
    return spawn('nats-server', args, { stdio: 'ignore' });
  }

  async #kill(): Promise<void> {
    const ended = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await ended;
  }
}
