import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { type Connection, loadNats } from '../../src/cluster/targets/nats-client.ts';
import { until } from '../cluster/nodes.ts';

interface Message<Body> {
  readonly subject: string;
  json(): Body;
}

/** The part of the NATS API needed to read a stream. */
interface StreamReader<Body> {
  readonly streams: {
    info(name: string): Promise<{ readonly state: { readonly messages: number } }>;
    getMessage(name: string, query: { readonly seq: number }): Promise<Message<Body> | null>;
  };
}

/** A real NATS server, whose stored messages survive a restart. */
export class NatsServer implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorlite-nats-'));
  readonly #port: number;
  #process: ChildProcess;

  /** `config` is the text of the server's configuration file. */
  constructor(port: number, config: string) {
    writeFileSync(join(this.#directory, 'nats.conf'), `${config}\n`);
    this.#port = port;
    this.#process = this.#spawn();
  }

  static async start(config = ''): Promise<NatsServer> {
    const [port = 0] = await findFreePorts(1);
    const server = new NatsServer(port, config);
    await until('NATS', async () => {
      const socket = connectTcp(port, '127.0.0.1');
      return once(socket, 'data')
        .catch(() => null)
        .finally(() => socket.destroy());
    });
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

  /** Creates a stream. */
  async define(config: { readonly name: string } & Record<string, unknown>): Promise<void> {
    const connection = await this.#connect();
    const { streams } = await (await loadNats()).jetstreamManager(connection);
    await streams.add(config).finally(() => void connection.close());
  }

  /** Yields the messages of a stream from the beginning, waiting for each to arrive. */
  async *messages<Body>(stream: string): AsyncGenerator<Message<Body>> {
    let connection = await this.#connect();
    const read = async (seq: number): Promise<Message<Body> | null> => {
      if ((connection as unknown as { isClosed(): boolean }).isClosed())
        connection = await this.#connect();
      const manager = await (await loadNats()).jetstreamManager(connection);
      const { streams } = manager as unknown as StreamReader<Body>;
      // NATS 2.9 crashes if it is asked for a message of a stream that it is still creating.
      if (seq === 1 && (await streams.info(stream)).state.messages === 0) return null;
      return streams.getMessage(stream, { seq });
    };
    try {
      for (let seq = 1; ; seq++)
        yield await until(`message ${seq}`, () => read(seq).catch(() => null), 60_000);
    } finally {
      await connection.close();
    }
  }

  /** Returns the number of messages in a stream. */
  async count(stream: string): Promise<number> {
    const connection = await this.#connect();
    const { streams } = await (await loadNats()).jetstreamManager(connection);
    const info = await streams.info(stream).finally(() => void connection.close());
    return (info as unknown as { state: { messages: number } }).state.messages;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#kill();
    rmSync(this.#directory, { recursive: true });
  }

  async #connect(): Promise<Connection> {
    const { connect } = await loadNats();
    return until('NATS', () => connect({ servers: this.url, reconnect: false }).catch(() => null));
  }

  #spawn(): ChildProcess {
    const args = ['-a', '127.0.0.1', '-p', String(this.#port), '-js', '-sd', this.#directory];
    return spawn('nats-server', [...args, '-c', join(this.#directory, 'nats.conf')], {
      stdio: 'ignore',
    });
  }

  async #kill(): Promise<void> {
    if (this.#process.exitCode !== null) return;
    const ended = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await ended;
  }
}
