/** Three nodes with the trial's application, and what an operator does to them. */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';

import { readMountTable } from '../../src/process/mount-table.ts';
import { run } from '../fault/isolated.ts';
import { TrialNode } from './node.ts';
import type { MissedOperation, TrialRow } from './rows.ts';
import { type ApplicationStep, readSteps, SCHEMA, SHOP, SHOP_DATABASES } from './states.ts';

/** What to start. */
export interface TrialClusterOptions {
  readonly cli: string;
  readonly row: TrialRow;
  readonly durability: 'strict' | 'fsync';
}

/** A fork of the application's volume. Nothing writes to it. */
export interface TrialFork {
  readonly name: string;
  readonly state: string;
}

const APPLICATION = join(import.meta.dirname, 'application.ts');

/** Slow syncs lengthen the periods in which the survivor has only a part of a change. */
const SLOW_SYNCS = ['--sync-delay', '5ms'];

const ROOMY_MIB = 4096;
const RESTORE_BACK_MS = 700;
const STEP_PATIENCE_MS = 90_000;

/** The holder runs the application. Disposing kills all nodes, and deletes their files. */
export class TrialCluster implements AsyncDisposable {
  readonly options: TrialClusterOptions;
  readonly holder: TrialNode;
  readonly other: TrialNode;
  readonly survivor: TrialNode;
  /** The forks that have not been dropped, the oldest first. */
  readonly forks: TrialFork[] = [];
  readonly #root = fs.mkdtempSync(join(tmpdir(), 'cluster-'));
  readonly #record = join(this.#root, 'steps');
  readonly archive: string = join(this.#root, 'archive');
  #operations = 0;

  constructor(options: TrialClusterOptions) {
    this.options = options;
    this.holder = this.#addNode('n1');
    this.other = this.#addNode('n2');
    this.survivor = this.#addNode('n3');
  }

  get nodes(): TrialNode[] {
    return [this.holder, this.other, this.survivor];
  }

  get steps(): ApplicationStep[] {
    return readSteps(this.#record);
  }

  /** Resolves when the application writes. */
  async start(): Promise<void> {
    const { row, durability } = this.options;
    fs.mkdirSync(this.archive);
    fs.writeFileSync(this.#record, '');
    if (row.disk !== 'roomy') mountSmallDisk(this.survivor.data);
    const flags = durability === 'strict' ? [] : ['--durability', durability];
    const command = [APPLICATION, SHOP, this.#record, durability, String(row.largeBytes)];
    const own = ['--volume', SHOP, ...flags, '--restarts', '1000', '--', process.execPath];
    this.holder.start('run', [...this.#flagsOf(this.holder), ...own, ...command]);
    this.serve(this.other);
    this.serve(this.survivor);
    await this.nextDurableStep();
    await this.other.insist('/readyz');
    if (row.historyMs === null) return;
    for (const name of SHOP_DATABASES)
      await this.holder.insist(`/databases/${name}/settings`, { historyMs: row.historyMs });
  }

  /** Starts a node other than the holder. */
  serve(node: TrialNode): void {
    node.start('serve', [...this.#flagsOf(node), ...(node === this.survivor ? SLOW_SYNCS : [])]);
  }

  /** Waits for a durable step that begins after this call, and returns the last such step. */
  async nextDurableStep(): Promise<number> {
    const first = this.steps.length;
    const deadline = performance.now() + STEP_PATIENCE_MS;
    while (performance.now() < deadline) {
      const step = this.steps.findLastIndex(({ isDurable }) => isDurable);
      if (step >= first) return step;
      await delay(50);
    }
    throw this.holder.failure('the application does not write');
  }

  /** Resolves when the operation has ended, and the application writes again. */
  async operate(operation: MissedOperation): Promise<void> {
    const number = ++this.#operations;
    if (operation === 'load') {
      await this.holder.ask('/databases/orders/load', this.#fileToLoad(number));
    } else if (operation === 'restore') {
      const at = new Date(Date.now() - RESTORE_BACK_MS).toISOString();
      await this.holder.ask('/volumes/restore', { volumes: [SHOP], at, force: true });
    } else {
      const name = `fork${number}`;
      await this.holder.ask('/volumes/fork', { volume: SHOP, copy: name });
      this.forks.push({ name, state: await this.holder.stateOf(name) });
    }
    await this.nextDurableStep();
  }

  /** Drops all forks but the newest, so that the cluster does not grow. */
  async dropOldForks(): Promise<void> {
    for (const { name } of this.forks.splice(0, this.forks.length - 1))
      await this.holder.ask('/volumes/drop', { volume: name, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end('SIGKILL')));
    for (const { point } of readMountTable('self').reverse())
      if (point.startsWith(`${this.#root}/`)) run('umount', '--lazy', point);
    for (const { data } of this.nodes) fs.rmSync(data, { recursive: true, force: true });
    // The volume's folder stays, because a killed node's watchdog may still cover it.
    fs.rmSync(this.archive, { recursive: true, force: true });
  }

  #addNode(id: string): TrialNode {
    const home = join(this.#root, id);
    fs.mkdirSync(home);
    return new TrialNode({ cli: this.options.cli, home, id });
  }

  #flagsOf(node: TrialNode): string[] {
    const { flags, hasArchive, hasWitness } = this.options.row;
    const founders = hasWitness ? [this.holder, this.survivor] : this.nodes;
    return [
      ...flags,
      `--join=${founders.map(({ peer }) => peer).join()}`,
      ...(founders.includes(node)
        ? ['--bootstrap-expect', String(founders.length)]
        : ['--role', 'witness']),
      ...(hasArchive ? ['--archive', `file://${this.archive}`] : []),
    ];
  }

  /** The application writes no negative number, so each load has a content of its own. */
  #fileToLoad(number: number): Buffer {
    const path = join(this.#root, `load-${number}.db`);
    using database = new DatabaseSync(path);
    database.exec(`${SCHEMA}; INSERT INTO row VALUES (${-number})`);
    return fs.readFileSync(path);
  }
}

/** Creates `folder` as a file system of its own, which has enough room at first. */
export function mountSmallDisk(folder: string): void {
  fs.mkdirSync(folder);
  run('mount', '-t', 'tmpfs', '-o', `size=${ROOMY_MIB}m,mode=700`, 'tmpfs', folder);
}

/** Resizes a folder of `mountSmallDisk`. With null, it has enough room again. */
export function leaveFree(folder: string, freeMib: number | null): void {
  const sizeMib = freeMib === null ? ROOMY_MIB : spaceOf(folder).usedMib + freeMib;
  run('mount', '-o', `remount,size=${sizeMib}m`, folder);
}

/** Measures the file system of a folder. */
export function spaceOf(folder: string): { usedMib: number; freeMib: number } {
  const { blocks, bfree, bsize } = fs.statfsSync(folder);
  const mibOf = (count: number): number => Math.ceil((count * bsize) / 2 ** 20);
  return { usedMib: mibOf(blocks - bfree), freeMib: mibOf(bfree) };
}
