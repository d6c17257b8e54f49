// Tier: long

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { VolumeStatus } from '../../src/volume/service/reports.ts';
import type { Program } from '../cluster/program.ts';
import { TURN_DATABASES, type TurnStep } from '../volume/turn-writer.ts';
import { volumeTests } from '../volume/volume-test.ts';
import { othersOf } from './0.4/machines.ts';
import { archiveOf, assertEqualNodes, VOTERS } from './0.4/setup.ts';
import * as machines from './0.5/machines.ts';
import { PREVIOUS } from './releases.ts';
import { address, Site } from './site.ts';

const { activeMachine, describeExport, describeFolder, moveTo } = machines;

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** Each sixth upload has this size, and the others a thousandth of it. */
const LARGE_BYTES = 300_000;

/** Without this pause, the client would use all CPU time while the test waits. */
const UPLOAD_PAUSE_MS = 100;

/** The application takes steps at this address, and syncs them before it answers. */
const TURNS_AT = 15;

const APPLICATION = `import '${machines.APPLICATION}';
  import { serveTurns } from '${import.meta.resolve('../volume/turn-writer.ts')}';
  const port = ${address(TURNS_AT).split(':')[1]};
  serveTurns({ folder: 'data', port, syncs: true, isBusy: false, allowsEarlyLines: true });`;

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

  site.env['QUORLITE_DURABILITY'] = 'fsync';
  machines.install(site);
  for (const n of VOTERS) writeFileSync(site.path(`machine${n}/application.mjs`), APPLICATION);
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

  for (const name of ['quorlite-volume-data', 'wal', 'delete', ...TURN_DATABASES])
    await assertEqualNodes(site, name, VOTERS);
  const entries = await describeFolder(site.path(`machine${await activeMachine(site)}/data`));
  await site.eventually(async () =>
    assert.deepEqual(await describeExport(site, '--from', archiveOf(site)), entries),
  );
});

/**
 * Uploads through the proxies of all nodes in turn, and asks the application itself for steps. It
 * repeats only requests without an answer.
 */
class Client {
  readonly #site: Site;
  readonly #acknowledged: [name: string, hash: string][] = [];
  readonly #steps: TurnStep[] = [];
  #requests = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Uploads until `step` has ended. Each node's proxy must then serve all acknowledged uploads. */
  async uploadDuring(step: Promise<void>): Promise<void> {
    const ended = new AbortController();
    const repeat = async (request: () => Promise<void>): Promise<void> => {
      while (!ended.signal.aborted) {
        await request();
        await pause(UPLOAD_PAUSE_MS);
      }
    };
    const loads = [repeat(() => this.#upload()), repeat(() => this.#takeSteps())];
    await Promise.all([step.finally(() => ended.abort()), ...loads]);
    await this.#site.eventually(() => this.#assertFsync());
    for (const taken of this.#steps.splice(0))
      assert.deepEqual(await this.#askTurns(`GET /steps/${taken.number}`), taken);
    for (const n of VOTERS) {
      await this.#upload();
      const stored = await this.#site.eventually(() => this.#site.json(10 + n, 'GET /'));
      assert.deepEqual(stored, [this.#acknowledged, this.#acknowledged]);
    }
  }

  async #assertFsync(): Promise<void> {
    const active = await activeMachine(this.#site);
    const { volumes } = await this.#site.json<{ volumes: VolumeStatus[] }>(active, 'GET /volumes');
    assert.equal(volumes[0]?.mount?.durability, 'fsync');
  }

  async #takeSteps(): Promise<void> {
    this.#steps.push(await this.#askTurns('POST /steps'));
  }

  async #askTurns(line: string): Promise<TurnStep> {
    const { status, text } = await this.#site.eventually(async () => {
      const response = await this.#site.fetch(TURNS_AT, line);
      return { status: response.status, text: await response.text() };
    });
    assert.equal(status, 200, text);
    return JSON.parse(text) as TurnStep;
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
