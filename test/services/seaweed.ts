import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { S3Client, type S3Request } from '../../src/cluster/objects/s3.ts';
import { until } from '../cluster/nodes.ts';
import { needProgram } from './programs.ts';

/** The variables with which a node reaches a `Seaweed`, and looks for no role. */
export const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: 'key',
  AWS_SECRET_ACCESS_KEY: 'secret',
  AWS_EC2_METADATA_DISABLED: 'true',
} as const;

/** A SeaweedFS on loopback that checks signatures, with the buckets `plain` and `locked`. */
export class Seaweed implements AsyncDisposable {
  readonly endpoint: string;
  readonly process: ChildProcess;
  readonly #folder: string;

  constructor(folder: string, ports: readonly number[]) {
    const names = ['s3', 'master', 'volume', 'filer'].flatMap((one) => [
      `${one}.port`,
      `${one}.port.grpc`,
    ]);
    const fixed = `server -s3 -ip=127.0.0.1 -ip.bind=127.0.0.1 -s3.ip.bind=127.0.0.1
      -master.telemetry=false -s3.port.iceberg=0 -volume.max=64 -volume.minFreeSpace=0
      -master.volumeSizeLimitMB=1024`.split(/\s+/);
    const own = names.map((name, at) => `-${name}=${ports[at]}`);
    const args = [...fixed, ...own, `-dir=${folder}`, `-s3.config=${folder}/s3.json`];
    [this.endpoint, this.#folder] = [`http://127.0.0.1:${ports[0]}`, folder];
    this.process = spawn('weed', args, { stdio: 'ignore', cwd: folder });
  }

  static async start(): Promise<Seaweed> {
    needProgram(
      'weed',
      'micromamba create -p DIR -c conda-forge seaweedfs, and add DIR/bin to PATH',
    );
    const folder = await mkdtemp(join(tmpdir(), 'quorlite-seaweed-'));
    const credentials = [{ accessKey: 'key', secretKey: 'secret' }];
    const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
    await writeFile(join(folder, 's3.json'), JSON.stringify({ identities }));
    await using undo = new AsyncDisposableStack();
    const seaweed = undo.use(new Seaweed(folder, await findFreePorts(8)));
    const put = (bucket: string, more: Partial<S3Request> = {}): Promise<unknown> =>
      seaweed
        .client(bucket)
        .send({ method: 'PUT', name: '', ...more }, AbortSignal.timeout(30_000));
    await until('SeaweedFS', () => put('plain').catch(() => null), 120_000);
    await until('a volume', () =>
      put('plain', { name: 'ready', body: new Uint8Array(9999) }).catch(() => null),
    );
    await put('locked', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
    const lock = `<ObjectLockConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
      <ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>
      <Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`;
    await put('locked', { query: '?object-lock=', body: Buffer.from(lock) });
    undo.move();
    return seaweed;
  }

  /** Returns the URL of an archive. */
  url(path: string): string {
    return `s3://${path}?endpoint=${this.endpoint}`;
  }

  client(bucket: string): S3Client {
    const keys = { accessKeyId: 'key', secretAccessKey: 'secret', region: 'us-east-1' };
    const endpoint = new URL(this.endpoint);
    return new S3Client({ type: 's3', ...keys, bucket, endpoint, forcePathStyle: true }, 1);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = this.process.exitCode === null ? once(this.process, 'exit') : null;
    this.process.kill('SIGKILL');
    await ended;
    await rm(this.#folder, { recursive: true, force: true });
  }
}
