import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { findFreePorts } from '../../src/cli/ports.ts';
import { until } from '../cluster/nodes.ts';

/** A server of etcd with a directory of its own. */
export class Etcd implements AsyncDisposable {
  /** Of clients: `host:port`. */
  readonly address: string;
  readonly #directory: string;
  readonly #process: ChildProcess;
  #output = '';

  /** Use `start`. */
  constructor(directory: string, ports: readonly number[], flags: readonly string[]) {
    this.#directory = directory;
    this.address = `127.0.0.1:${ports[0]}`;
    const client = `${flags.includes('--auto-tls') ? 'https' : 'http'}://${this.address}`;
    const peer = `http://127.0.0.1:${ports[1]}`;
    const own = [`--data-dir=${directory}/data`, '--unsafe-no-fsync', '--name=a'];
    const quick = ['--heartbeat-interval=10', '--election-timeout=100', '--bcrypt-cost=4'];
    const clients = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`];
    const peers = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`];
    const args = [...own, ...quick, ...clients, ...peers, `--initial-cluster=a=${peer}`, ...flags];
    this.#process = spawn('etcd', args, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#output = (this.#output + text).slice(-5000);
    });
  }

  /** Resolves once it answers. */
  static async start(...flags: readonly string[]): Promise<Etcd> {
    const directory = await mkdtemp(join(tmpdir(), 'quorlite-etcd-'));
    const etcd = new Etcd(directory, await findFreePorts(2), flags);
    try {
      // Rejects when there is no such program.
      await once(etcd.#process, 'spawn');
    } catch (error) {
      await rm(directory, { recursive: true });
      const text = 'This test needs etcd: install it, on Debian by apt-get install etcd-server';
      throw new Error(text, { cause: error });
    }
    await until('etcd', () => {
      if (etcd.#process.exitCode !== null) throw new Error(`etcd has ended:\n${etcd.#output}`);
      return etcd.#output.includes('ready to serve client requests') ? true : null;
    });
    return etcd;
  }

  /** The certificate that `--auto-tls` has made. */
  get certificate(): string {
    return join(this.#directory, 'data/fixtures/client/cert.pem');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process.exitCode === null && this.#process.kill('SIGKILL'))
      await once(this.#process, 'exit');
    await rm(this.#directory, { recursive: true, force: true });
  }
}
