// Tier: long

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';

import type { Problem } from '../../src/base/pure/problems/problem.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { pollAnswer } from '../cluster/poll.ts';
import { Program, runProgram } from '../cluster/program.ts';
import { isolatedTest, run } from './isolated.ts';
import { countRows, writeRow } from './small-cluster.ts';
import { SmallDisk } from './small-disk.ts';
import { isAcknowledged, send, write } from './sql.ts';

const MIB = 1_048_576;
const WAITS = 'restore-lacks-room';

/** The test has a file system of its own there. */
const ROOT = '/mnt';
const ARCHIVE = `file://${ROOT}/archive`;
const SMALL = `${ROOT}/small`;
const DATA = `${SMALL}/node`;

/** A single node. Each wait fails at once if it has exited. */
class Served implements AsyncDisposable {
  readonly url: string;
  readonly #program: Program;

  constructor(program: Program, url: string) {
    this.#program = program;
    this.url = url;
  }

  static async start(data: string, flags: readonly string[]): Promise<Served> {
    const addresses = ['--http', '127.0.0.1:4001', '--peer', '127.0.0.1:4002'];
    const program = new Program(['serve', '--id', 'a', '--data', data, ...addresses, ...flags]);
    const node = new Served(program, 'http://127.0.0.1:4001');
    await node.awaitProblems(() => true);
    return node;
  }

  async awaitProblems(fits: (kinds: readonly string[]) => boolean): Promise<void> {
    const ask = async (): Promise<string[] | null> => {
      this.#assertRunning();
      const { status, text } = await send(`${this.url}/status`, null, 5000);
      if (status !== 200) return null;
      return (JSON.parse(text) as { problems: Problem[] }).problems.map(({ kind }) => kind);
    };
    await pollAnswer('the problems', { ask, fits: (kinds) => kinds !== null && fits(kinds) });
  }

  async awaitReady(): Promise<void> {
    const ask = async (): Promise<number> => {
      this.#assertRunning();
      return (await send(`${this.url}/readyz`, null, 5000)).status;
    };
    await pollAnswer('a ready node', { ask, fits: (status) => status === 200 });
  }

  /** The node uploads its last entries first. */
  async stop(): Promise<void> {
    this.#program.signal('SIGTERM');
    assert.equal((await this.#program.ended()).code, 0);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#program[Symbol.asyncDispose]();
  }

  #assertRunning(): void {
    assert.ok(this.#program.isRunning, `The node has exited: ${this.#program.stderr}`);
  }
}

/** Leaves an archive and a backup with one row, and a directory from before that row. */
async function makeSources(): Promise<void> {
  mkdirSync(`${ROOT}/archive`);
  mkdirSync(`${ROOT}/files`);
  writeFileSync(`${ROOT}/files/note`, 'text');
  for (const isLater of [false, true]) {
    await using node = await Served.start(`${ROOT}/original`, ['--archive', ARCHIVE]);
    await node.awaitReady();
    const command = async (...words: string[]): Promise<void> =>
      assert.equal((await runAndListen([...words, '--url', node.url])).code, 0);
    if (isLater) {
      assert.ok(isAcknowledged(await writeRow(node.url, 1)));
      // The comparison of a volume needs temporary files.
      await command('volume', 'create', 'files', '--from', `${ROOT}/files`);
      await command('backup', `${ROOT}/backup.db`);
    } else assert.ok(isAcknowledged(await write(node.url, ['CREATE TABLE t (id, bytes)'])));
    await pollAnswer('the archive', {
      ask: async () => (await runAndListen(['archive', 'list', ARCHIVE])).stdout,
      fits: (text) => (isLater ? /files.*\n.*index/ : /index/).test(text),
    });
    await node.stop();
    if (!isLater) cpSync(`${ROOT}/original`, `${ROOT}/earlier`, { recursive: true });
  }
}

/** Starts a node with `freeMib`, and gives it room once it says that it waits. */
async function assertWaits(disk: SmallDisk, freeMib: number, flags: string[]): Promise<void> {
  disk.fill(freeMib * MIB);
  await using node = await Served.start(DATA, flags);
  await node.awaitProblems((kinds) => kinds.includes(WAITS));
  disk.free();
  await node.awaitReady();
  assert.equal(await countRows(node.url), 1);
  await node.awaitProblems((kinds) => !kinds.includes(WAITS) && !kinds.includes('recovery-loss'));
  await node.stop();
  rmSync(DATA, { recursive: true });
}

isolatedTest({
  file: import.meta.filename,
  name: 'a restore or a recovery without room waits, and then has all data',
  own: 'processes',
  needs: `mount -t tmpfs none ${ROOT}`,
  scenario: async () => {
    run('ip', 'link', 'set', 'lo', 'up');
    run('mount', '-t', 'tmpfs', 'none', ROOT);
    await makeSources();
    using disk = new SmallDisk(SMALL, 256);
    await assertWaits(disk, 20, ['--restore-from', ARCHIVE]);
    // Beside the journal, that is enough for the plan, but not for a database.
    await assertWaits(disk, 100, ['--restore-from', ARCHIVE]);

    const sub = { dir: ROOT, name: 'backup.db' };
    const plan = { version: 1, type: 'file', continue_on_failure: true, sub };
    writeFileSync(`${ROOT}/restore.json`, JSON.stringify(plan));
    await assertWaits(disk, 60, ['--auto-restore', `${ROOT}/restore.json`]);

    cpSync(`${ROOT}/earlier`, DATA, { recursive: true });
    // The first start must compare if the command could not.
    renameSync(`${ROOT}/archive`, `${ROOT}/away`);
    assert.match((await runProgram(['recover', '--data', DATA, '--yes'])).stdout, /NOT COMPARED/);
    renameSync(`${ROOT}/away`, `${ROOT}/archive`);
    await assertWaits(disk, 20, ['--archive', ARCHIVE]);
  },
});
