import fs from 'node:fs';
import { join } from 'node:path';

import { COUNTER_AT } from '../../../src/sqlite/pages/first-page.ts';
import { sum } from '../processes.ts';
import { TestbedNodes } from '../testbed/nodes.ts';
import { outputOf } from '../testbed/programs.ts';
import type { MachineTrio, Testbed } from '../testbed/testbed.ts';
import { CountingDevice } from './device.ts';

/** Three nodes, of which the last one, a standby, has its data on a `CountingDevice`. */
export class CountedCluster {
  readonly nodes: TestbedNodes;
  readonly device: CountingDevice;
  readonly #standby: MachineTrio[2];

  /** `root` is the directory of a built package. */
  static async start(
    stack: AsyncDisposableStack,
    testbed: Testbed,
    root: string,
  ): Promise<CountedCluster> {
    const machines = await testbed.connect(stack);
    const device = await CountingDevice.mount(join(machines[2].directory, 'node'));
    const prepared = {
      connect: () => Promise.resolve(machines),
      nextPort: () => testbed.nextPort(),
    };
    return new CountedCluster(
      await TestbedNodes.start(stack, prepared, { root }),
      device,
      machines[2],
    );
  }

  constructor(nodes: TestbedNodes, device: CountingDevice, standby: MachineTrio[2]) {
    this.nodes = nodes;
    this.device = device;
    this.#standby = standby;
  }

  /** How often the standby has synced a file or a directory. */
  get syncs(): number {
    return Number(fs.readFileSync(join(this.#standby.directory, 'syncs')).readBigUInt64LE());
  }

  /** Grows by one with each checkpoint of any database on the standby; see `first-page.ts`. */
  get checkpoints(): number {
    return checkpointsIn(this.device.folder);
  }

  /** Resolves when the standby has all data, and has saved it. */
  async settle(): Promise<void> {
    await settleStandby(this.#standby, this.nodes.url);
  }

  /** Commits a statement to `main`, as a client of the first node. */
  async execute(sql: string): Promise<void> {
    const headers = { 'content-type': 'application/json' };
    const request = { method: 'POST', headers, body: JSON.stringify([sql]) };
    const answer = await (await fetch(`${this.nodes.url}/db/execute`, request)).text();
    if (!answer.includes('rows_affected')) throw new Error(`The commit has failed: ${answer}`);
  }
}

/** Resolves when the node at `url` on a machine has all data, and has saved it. */
async function settleStandby({ enter }: MachineTrio[2], url: string): Promise<void> {
  const curl = ['curl', '--silent', '--fail-with-body', '--noproxy', '*'];
  const ask = (path: string, ...flags: readonly string[]): Promise<string> =>
    outputOf(...enter, ...curl, ...flags, `${url}${path}`);
  await ask('/readyz?sync', '--retry', '300', '--retry-delay', '1');
  const metrics = await ask('/metrics');
  for (const [, name] of metrics.matchAll(/^quorlite_log_bytes\{database="(.+?)"/gm))
    await ask(`/snapshot?db=${name}`, '--request', 'POST');
}

/** Returns a number that grows by one with each checkpoint in a data directory. */
export function checkpointsIn(store: string): number {
  return sum(fs.globSync(join(store, 'databases/*/main.db')).map(stampOf));
}

function stampOf(path: string): number {
  const file = fs.openSync(path, 'r');
  const stamp = Buffer.alloc(4);
  fs.readSync(file, stamp, { position: COUNTER_AT });
  fs.closeSync(file);
  return stamp.readUInt32BE();
}
