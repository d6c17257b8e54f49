// Tier: long

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { Program } from '../cluster/program.ts';
import { volumeTests } from '../volume/volume-test.ts';
import { othersOf } from './0.4/machines.ts';
import { archiveOf, assertEqualNodes, VOTERS } from './0.4/setup.ts';
import * as machines from './0.5/machines.ts';
import { PREVIOUS } from './releases.ts';
import { Site } from './site.ts';

const { activeMachine, describeExport, describeFolder, moveTo } = machines;

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** Each sixth upload has this size, and the others a thousandth of it. */
const LARGE_BYTES = 300_000;

/** Without this pause, the client would use all CPU time while the test waits. */
const UPLOAD_PAUSE_MS = 100;

test(`a volume of ${PREVIOUS.version} is upgraded one node at a time, under load`, async () => {
  const old = await checkout(PREVIOUS.commit);
  await using site = await Site.create();
  await using _ = { [Symbol.asyncDispose]: () => machines.killMachines(site) };
  const nodes = new Map<number, Program>();
  const start = async (n: number, root: string): Promise<void> => {
    nodes.set(n, machines.startMachine(site, n, root));
    await site.ready(n);
  };
  const end = async (n: number, signal: NodeJS.Signals): Promise<void> => {
    const node = must(nodes.get(n), () => `No machine ${n}`);
    node.signal(signal);
    await node.ended();
    await activeMachine(site, othersOf(n));
  };
  const client = new Client(site);
  const restart = (n: number, signal: NodeJS.Signals, root: string): Promise<void> =>
    client.uploadDuring(end(n, signal).then(() => start(n, root)));

  machines.install(site);
  await Promise.all(VOTERS.map((n) => start(n, old)));
  await client.uploadDuring(moveTo(site, 3));
  await restart(1, 'SIGTERM', ROOT);

  // The only new node runs the application and fails, so an old one reads what it has written.
  await client.uploadDuring(moveTo(site, 1));
  await restart(1, 'SIGKILL', ROOT);
  await restart(2, 'SIGTERM', ROOT);

  // The last old node does the same. Its return completes the upgrade under a mounted volume.
  await client.uploadDuring(moveTo(site, 3));
  await restart(3, 'SIGKILL', ROOT);
  await restart(await activeMachine(site), 'SIGKILL', ROOT);

  for (const name of ['quorlite-volume-data', 'wal', 'delete'])
    await assertEqualNodes(site, name, VOTERS);
  const entries = await describeFolder(site.path(`machine${await activeMachine(site)}/data`));
  await site.eventually(async () =>
    assert.deepEqual(await describeExport(site, '--from', archiveOf(site)), entries),
  );
});

/** Uploads through the proxies of all nodes in turn. It repeats only uploads without an answer. */
class Client {
  readonly #site: Site;
  readonly #acknowledged: [name: string, hash: string][] = [];
  #requests = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Uploads until `step` has ended. Each node's proxy must then serve all acknowledged uploads. */
  async uploadDuring(step: Promise<void>): Promise<void> {
    const ended = new AbortController();
    const keepUploading = async (): Promise<void> => {
      while (!ended.signal.aborted) {
        await this.#upload();
        await pause(UPLOAD_PAUSE_MS);
      }
    };
    await Promise.all([step.finally(() => ended.abort()), keepUploading()]);
    for (const n of VOTERS) {
      await this.#upload();
      const stored = await this.#site.eventually(() => this.#site.json(10 + n, 'GET /'));
      assert.deepEqual(stored, [this.#acknowledged, this.#acknowledged]);
    }
  }

  async #upload(): Promise<void> {
    const number = this.#acknowledged.length;
    const name = `upload-${number}`;
    const body = Buffer.alloc(number % 6 === 0 ? LARGE_BYTES : LARGE_BYTES / 1000, name);
    await this.#site.eventually(async () => {
      const proxy = 11 + (this.#requests++ % VOTERS.length);
      const response = await this.#site.fetch(proxy, `POST /${name}`, { body });
      assert.equal(response.status, 200, await response.text());
    });
    this.#acknowledged.push([name, hash('sha256', body)]);
  }
}
