import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { until } from '../cluster/nodes.ts';
import { PACKAGES } from './clients.ts';

const PROGRAM = path.join(PACKAGES, 'fauxqs/dist/server.js');

/** The reason to skip object storage tests, or false if the service is installed. */
export const skip: string | false = existsSync(PROGRAM)
  ? false
  : 'not installed: run npm ci --prefix test/compat';

/** An S3-compatible service in a process of its own, with one bucket. */
export class ObjectStorage implements AsyncDisposable {
  readonly url: string;
  readonly #port: number;
  /** The data directory, which is kept across restarts. */
  readonly #directory: string;
  #child: ChildProcess | null = null;

  constructor(port: number, directory: string) {
    this.#port = port;
    this.url = `http://127.0.0.1:${port}`;
    this.#directory = directory;
  }

  static async start(): Promise<ObjectStorage> {
    const [port = 0] = await findFreePorts(1);
    const storage = new ObjectStorage(port, await mkdtemp(path.join(tmpdir(), 'quorlite-s3-')));
    await storage.start();
    return storage;
  }

  /** Starts or restarts the service. */
  async start(): Promise<void> {
    const env = {
      ...process.env,
      FAUXQS_PORT: String(this.#port),
      FAUXQS_DATA_DIR: this.#directory,
      FAUXQS_PERSISTENCE: 'true',
    };
    this.#child = spawn(process.execPath, [PROGRAM], { stdio: 'ignore', env });
    await until('the bucket', () =>
      fetch(`${this.url}/backups`, { method: 'PUT' }).then(
        () => true,
        () => null,
      ),
    );
  }

  /** Returns the content of an object, or null if it does not exist. */
  async read(name: string): Promise<Buffer | null> {
    const response = await fetch(`${this.url}/backups/${name}`);
    return response.ok ? Buffer.from(await response.arrayBuffer()) : null;
  }

  /** Returns the total size of the stored files, including unfinished uploads. */
  async bytes(): Promise<number> {
    const files = await readdir(this.#directory);
    const found = await Promise.all(files.map((file) => stat(path.join(this.#directory, file))));
    return found.reduce((sum, { size }) => sum + size, 0);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await rm(this.#directory, { recursive: true, force: true });
  }
}
