/**
 * Three nodes, each on a disk of its own whose size a test changes. With `RELEASE=0.8`, they run
 * that release, which shows that a test fails there.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { statfsSync } from 'node:fs';

import { checkout } from '../../scripts/release/checkout.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { DiskUse, NodeFigures } from '../../src/base/pure/node-figures.ts';
import type { Problem } from '../../src/base/pure/problems/problem.ts';
import type { RedundancyReport } from '../../src/base/pure/redundancy.ts';
import { until } from '../cluster/nodes.ts';
import { pollAnswer } from '../cluster/poll.ts';
import { MAIN, type Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { run } from '../fault/isolated.ts';
import { type Answered, send } from '../fault/sql.ts';
import { releaseOf } from '../releases/releases.ts';
import { nextStart, VOLUME } from './volume-test.ts';

/** A mebibyte. */
export const MIB = 1_048_576;

/** The machine that holds the volume `data`, unless the site has standbys. */
export const HOLDER = 0;

/** The voter with little memory, so that a commit of a few MiB goes through its temporary files. */
export const SMALL = 1;

/** The third voter, or the witness. */
export const THIRD = 2;

/** All machines. */
export const ALL: readonly number[] = [HOLDER, SMALL, THIRD];

/** Below 1 GiB, a journal has its whole reserve from the start. */
const DISK_BYTES = 900 * MIB;

/** A request may write an eighth of the memory. */
const MEMORY = ['640MiB', '192MiB', '192MiB'];

/** That of each node, if any of them may hold the volume. */
const STANDBY_MEMORY = '384MiB';

/** The application runs the script in each request, so the scripts end when it fails over. */
const APPLICATION = `
const server = require('node:http').createServer(async (request, response) => {
  const script = await require('node:stream/consumers').text(request);
  const { execFile } = require('node:child_process');
  execFile('bash', ['--norc', '-ec', script], { cwd: 'data' }, (error, stdout, stderr) => {
    response.statusCode = error === null ? 200 : 500;
    response.end(stdout.trimEnd() + stderr);
  });
});
server.listen(Number(process.env.PORT), '127.0.0.1', () => console.log('started'));
`;

const ANSWER_MS = 10_000;

const SCRIPT_MS = 120_000;

/** So many polls take a second. */
const REST_POLLS = 10;

/** The options of `SmallSite.start`. */
export interface SiteOptions {
  readonly third: 'voter' | 'witness';
  /** The release that `SMALL` runs until its first restart. */
  readonly smallRelease?: string;
  /** Whether each machine with data can run the application. */
  readonly hasStandbys?: boolean;
}

/** A node catches up if one copy fits above the mark of growth. */
export function roomForCopy(mebibytes: number): number {
  return (mebibytes + 64 + 8) * MIB;
}

/** The nodes and their disks. Each wait fails at once if a node has exited. */
export class SmallSite implements AsyncDisposable {
  readonly machines: Machines;
  /** The machines that have data. */
  readonly hosts: readonly number[];
  /** The machines that can run the application. */
  readonly #runners: readonly number[];
  readonly #script: string;

  constructor(machines: Machines, script: string, hasStandbys: boolean) {
    this.machines = machines;
    this.hosts = machines.hasWitness ? [HOLDER, SMALL] : ALL;
    this.#runners = hasStandbys ? this.hosts : [HOLDER];
    this.#script = script;
  }

  static async start({
    third,
    smallRelease,
    hasStandbys = false,
  }: SiteOptions): Promise<SmallSite> {
    await using undo = new AsyncDisposableStack();
    const script = await scriptOf(process.env['RELEASE']);
    const smallScript = smallRelease === undefined ? script : await scriptOf(smallRelease);
    const machines = undo.use(await Machines.make(ALL.length));
    machines.hasWitness = third === 'witness';
    const site = new SmallSite(machines, script, hasStandbys);
    for (const at of ALL) {
      run('mount', '--mkdir', '-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'none', site.#diskOf(at));
      site.#start(at, at === SMALL ? smallScript : script);
    }
    await nextStart(machines);
    await site.awaitHealth();
    undo.move();
    return site;
  }

  programOf(at: number): Program {
    return must(this.machines.programs[at] ?? undefined, () => `m${at} was killed`);
  }

  usedBytes(at: number): number {
    const { blocks, bfree, bsize } = statfsSync(this.#diskOf(at));
    return (blocks - bfree) * bsize;
  }

  freeBytes(at: number): number {
    const { bavail, bsize } = statfsSync(this.#diskOf(at));
    return bavail * bsize;
  }

  /** Another program takes or frees room, so that `bytes` are free. */
  leaveFree(at: number, bytes: number): void {
    for (;;) {
      const sizeBytes = this.usedBytes(at) + bytes;
      try {
        this.resize(at, sizeBytes);
        return;
      } catch (error) {
        // A disk cannot become smaller than its files, which may have grown meanwhile.
        if (this.usedBytes(at) + bytes === sizeBytes) throw error;
      }
    }
  }

  /** Like `leaveFree`, with a figure for each machine. */
  leaveEach(freeMib: readonly number[]): void {
    for (const [at, mebibytes] of freeMib.entries()) this.leaveFree(at, mebibytes * MIB);
  }

  resize(at: number, bytes: number): void {
    run('mount', '-o', `remount,size=${bytes}`, this.#diskOf(at));
  }

  /** Another program takes or frees inodes, so that `count` are free. */
  leaveInodes(at: number, count: number): void {
    const { files, ffree } = statfsSync(this.#diskOf(at));
    run('mount', '-o', `remount,nr_inodes=${files - ffree + count}`, this.#diskOf(at));
  }

  /** The other program frees all that it has taken. */
  freeAll(): void {
    for (const at of ALL) this.resize(at, DISK_BYTES);
  }

  /** Kills a node, and waits until it answers again. */
  async restart(at: number): Promise<void> {
    await this.machines.kill(at);
    this.revive(at);
    await this.awaitAnswer(at);
  }

  /** Starts a node if it was killed. */
  revive(at: number): void {
    if (this.machines.programs[at] === null) this.#start(at, this.#script);
  }

  async awaitAnswer(at: number): Promise<void> {
    await this.poll(`the start of m${at}`, {
      ask: () => this.problemsOf(at),
      fits: (kinds) => kinds !== null,
    });
  }

  /** Runs a script in the volume, wherever the application is. The status 200 means success. */
  async runScript(script: string): Promise<Answered> {
    for (const at of this.#runners) {
      const url = `http://127.0.0.1:${this.machines.applicationPort(at)}`;
      const answer = await send(url, script, SCRIPT_MS);
      if (!answer.text.includes('ECONNREFUSED')) return answer;
    }
    return { status: 0, text: 'The application does not run', code: '' };
  }

  async diskUse(at: number): Promise<DiskUse> {
    const status = await this.#get<{ figures: NodeFigures }>(at, 'status');
    return must(status?.figures.diskUse, () => `m${at} has no figures`);
  }

  /** Returns the kinds of a node's problems, or null if it does not answer. */
  async problemsOf(at: number): Promise<string[] | null> {
    const status = await this.#get<{ problems: Problem[] }>(at, 'status');
    return status?.problems.map(({ kind }) => kind) ?? null;
  }

  redundancyAt(at: number): Promise<RedundancyReport | null> {
    return this.#get<RedundancyReport>(at, 'redundancy');
  }

  /** Waits until all data would survive the loss of any node. */
  async awaitHealth(): Promise<void> {
    await this.poll('a healthy cluster', {
      ask: () => this.redundancyAt(HOLDER),
      fits: (report) =>
        report?.state === 'healthy' && report.groups.every(({ tolerates }) => tolerates === 1),
    });
  }

  /** Waits until the files of a node have grown by `bytes`, or `work` has ended. */
  async awaitGrowth(at: number, bytes: number, work: Promise<unknown>): Promise<void> {
    const wantedBytes = this.usedBytes(at) + bytes;
    const state = { hasEnded: false };
    void work.finally(() => (state.hasEnded = true));
    await until('the growth', () => state.hasEnded || this.usedBytes(at) >= wantedBytes || null);
  }

  /** Waits until the nodes have written what they can: no disk has changed for a second. */
  async awaitRest(): Promise<void> {
    const sizes: string[] = [];
    await this.poll('disks at rest', {
      ask: () => Promise.resolve(ALL.map((at) => Math.floor(this.usedBytes(at) / MIB)).join()),
      fits: (now) => sizes.push(now) > REST_POLLS && new Set(sizes.slice(-REST_POLLS)).size === 1,
    });
  }

  /** Like `pollAnswer`. A timeout shows the large files and the logs of the nodes. */
  async poll<T>(...[what, { ask, fits }, timeoutMs]: Parameters<typeof pollAnswer<T>>): Promise<T> {
    const checked = (): Promise<T> => {
      this.assertRunning();
      return ask();
    };
    return await pollAnswer(what, { ask: checked, fits }, timeoutMs).catch((cause: unknown) => {
      const logs = ALL.map((at) => {
        const free = `m${at} has ${Math.floor(this.freeBytes(at) / MIB)} MiB free`;
        const files = spawnSync('du', ['-ah', '--threshold=2M', '.'], { cwd: this.#diskOf(at) });
        const log = this.machines.programs[at]?.stderr.slice(-2000);
        return `${free}:\n${files.stdout.toString()}${log}`;
      });
      throw new Error(logs.join('\n'), { cause });
    });
  }

  /** No node has exited by itself. */
  assertRunning(): void {
    for (const [at, program] of this.machines.programs.entries())
      assert.ok(program?.isRunning !== false, `m${at} has exited: ${program?.stderr.slice(-2000)}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.machines[Symbol.asyncDispose]();
  }

  #start(at: number, script: string): void {
    const memory = this.#runners.length > 1 ? STANDBY_MEMORY : MEMORY[at];
    const flags = ['--data', 'disk/node', `--memory=${memory}`];
    const command = [process.execPath, '-e', APPLICATION];
    this.machines.scripts[at] = script;
    if (this.#runners.includes(at)) this.machines.start(at, [...flags, ...VOLUME], command);
    else this.machines.start(at, flags, null);
  }

  #diskOf(at: number): string {
    return this.machines.path(at, 'disk');
  }

  async #get<T>(at: number, route: string): Promise<T | null> {
    const { status, text } = await send(`${this.machines.url(at)}/${route}`, null, ANSWER_MS);
    return status === 200 ? (JSON.parse(text) as T) : null;
  }
}

/** Returns the CLI of a release, or of this tree. */
export async function scriptOf(release: string | undefined): Promise<string> {
  if (release === undefined) return MAIN;
  return `${await checkout(releaseOf(release).commit)}/dist/cli/main.js`;
}
