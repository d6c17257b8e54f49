// Tier: service

// Kills seven stores that write through mappings: on a plain folder, and with their machine behind
// the proxy. Each kill has new stores, so damage counts once.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { isSystemError, nullIf } from '../../../src/base/system/failures.ts';
import { until } from '../../cluster/nodes.ts';
import { Machines } from '../../cluster/run/machines.ts';
import { repetitions } from '../../soak.ts';
import { nextStart, processTests } from '../../volume/volume-test.ts';
import { installed } from './application.ts';

const KINDS = ['badger', 'gdbm', 'berkeley_log', 'berkeley_cdb', 'tdb', 'kyoto', 'lmdb'];
const KILLS = repetitions({ usual: 1, soak: 20 });

/** A store gets this many records and is closed. It gets at least as many more before the kill. */
const RECORDS = 30;

/** With several requests on their way, a store also works while its answers are held. */
const WRITERS = 2;

const PYTHON = '/usr/bin/python3';
const BADGER = installed('mapped-stores', 'badger');
const PORT = 4000;
const SERVER = [join(import.meta.dirname, 'mapped-stores/server.py'), `${PORT}`, BADGER];

/** A server that is running. `replace` kills it, and returns the next one. */
interface Server {
  readonly port: number;
  readonly replace: () => Promise<Server>;
}

/** A store is damaged if it fails, hangs, has a wrong value, or lacks a record that was closed. */
type Tally = { readonly kind: string } & Record<'confirmed' | 'lost' | 'damaged', number>;

assert.ok(existsSync(BADGER), 'First run: test/services/volumes/install mapped-stores');

processTests(import.meta.filename)('mapped stores lose no confirmed record', async () => {
  await using machines = await Machines.make(3);
  const folder = join(machines.root, 'plain');
  mkdirSync(folder);
  const plain = await killOften(await onPlainFolder(folder));
  for (const at of [0, 1, 2]) startMachine(machines, at);
  const volume = await killOften(await behindProxy(machines));
  const report = JSON.stringify({ kills: KILLS, plain, volume });
  writeFileSync(installed('mapped-stores', 'report.json'), report);
  for (const { lost } of volume) assert.equal(lost, 0, report);
  // On a plain folder too, Berkeley DB hangs after a kill in a write, until it is recovered.
  for (const { kind, damaged } of volume)
    if (!kind.startsWith('berkeley')) assert.equal(damaged, 0, report);
});

async function onPlainFolder(cwd: string, port = PORT + 10): Promise<Server> {
  const words = SERVER.with(1, `${port}`);
  const child = spawn(PYTHON, words, { cwd, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  // The last server ends with the test's PID namespace.
  child.stdout.destroy();
  child.unref();
  const replace = (): Promise<Server> => {
    process.kill(-Number(child.pid), 'SIGKILL');
    return onPlainFolder(cwd, port + 1);
  };
  return { port, replace };
}

function startMachine(machines: Machines, at: number): void {
  const proxy = `--proxy=127.0.0.1:${PORT + 1 + at}=127.0.0.1:${PORT}`;
  machines.start(at, ['--volume=data', proxy, '--proxy-wait=5m'], [PYTHON, ...SERVER]);
}

async function behindProxy(machines: Machines): Promise<Server> {
  const active = await nextStart(machines);
  const replace = async (): Promise<Server> => {
    await machines.kill(active);
    const next = await behindProxy(machines);
    startMachine(machines, active);
    return next;
  };
  return { port: PORT + 1 + active, replace };
}

async function killOften(first: Server): Promise<Tally[]> {
  const tallies = KINDS.map((kind) => ({ kind, confirmed: 0, lost: 0, damaged: 0 }));
  const killed: TriedStore[] = [];
  let server = first;
  for (let kill = 0; kill < KILLS; kill++) {
    const stores = tallies.map((tally) => new TriedStore(tally, `data/${kill}/${tally.kind}`));
    const { port } = server;
    await Promise.all(stores.map((store) => store.fill(port)));
    const writing = Promise.all(stores.map((store) => store.writeUntilKilled(port)));
    await until('writes', () => stores.every((store) => store.isBusy) || null, 120_000);
    server = await server.replace();
    await writing;
    killed.push(...stores);
  }
  // The stores of a kind are checked together, so that their hangs take the time of one.
  const { port } = server;
  for (const stores of Map.groupBy(killed, (store) => store.kind).values())
    await Promise.all(stores.map((store) => store.check(port)));
  // Each sync flushes all mapped files, so many recoveries at once would seem to hang.
  for (const store of killed) await store.countLost(port);
  return tallies;
}

/** One store, from its creation to the check after its kill. */
class TriedStore {
  readonly #tally: Tally;
  readonly #folder: string;
  readonly #old = Array.from({ length: RECORDS }, (_, at) => `old${at}`);
  readonly #confirmed: string[] = [];
  #firstRead: { lost: number; isDamaged: boolean } | null = null;

  constructor(tally: Tally, folder: string) {
    this.#tally = tally;
    this.#folder = folder;
  }

  get kind(): string {
    return this.#tally.kind;
  }

  get isBusy(): boolean {
    return this.#confirmed.length >= RECORDS;
  }

  async fill(port: number): Promise<void> {
    const { ask, close } = await this.#open(port);
    const answers = await Promise.all(this.#old.map((key) => ask(`put ${key}`)));
    assert.deepEqual(new Set(answers), new Set(['ok']), this.#folder);
    await close();
  }

  async writeUntilKilled(port: number): Promise<void> {
    const { ask } = await this.#open(port);
    const write = async (writer: number): Promise<void> => {
      for (let at = 0; (await ask(`put ${writer}-${at}`)) === 'ok'; at++)
        this.#confirmed.push(`${writer}-${at}`);
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  }

  async check(port: number): Promise<void> {
    this.#firstRead = await this.#read(port, this.kind);
  }

  async countLost(port: number): Promise<void> {
    const first = this.#firstRead ?? assert.fail('The store was not checked');
    const canRecover = first.isDamaged && this.kind.startsWith('berkeley');
    const { lost } = canRecover ? await this.#read(port, `${this.kind}_recovered`) : first;
    this.#tally.confirmed += this.#confirmed.length;
    this.#tally.lost += lost;
    if (first.isDamaged) this.#tally.damaged++;
  }

  async #read(port: number, kind: string): Promise<{ lost: number; isDamaged: boolean }> {
    const { ask, close } = await this.#open(port, kind);
    const old = await Promise.all(this.#old.map((key) => ask(`get ${key}`)));
    const recent = await Promise.all(this.#confirmed.map((key) => ask(`get ${key}`)));
    const found = recent.filter((answer) => answer !== 'missing');
    const answers = [...old, ...found, await ask('put later')];
    await close();
    return {
      lost: recent.filter((answer) => answer !== 'ok').length,
      isDamaged: answers.some((answer) => answer !== 'ok'),
    };
  }

  async #open(port: number, kind = this.kind) {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => {});
    const reader = createInterface(socket).on('error', () => {});
    const lines = reader[Symbol.asyncIterator]();
    const next = async (): Promise<unknown> =>
      (await lines.next().catch(nullIf(isSystemError)))?.value;
    const ask = (line: string): Promise<unknown> => {
      socket.write(`${line}\n`);
      return next();
    };
    const close = (): Promise<unknown> => {
      socket.end();
      return next();
    };
    assert.equal(await ask(`${kind} ${this.#folder}`), 'ok');
    return { ask, close };
  }
}
