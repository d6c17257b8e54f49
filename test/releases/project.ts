import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { type Ended, Program } from '../cluster/program.ts';
import { RELEASES, type Release, releaseOf } from './releases.ts';
import { SharedProcess } from './shared-process.ts';

const VERSION = process.env['TEST_RELEASE'];

/** The built command. In a checkout, `bin/quorlite.js` would run the sources instead. */
const MAIN = 'dist/cli/main.js';

/**
 * The package that the tests run: this checkout, which `npm test` builds. With `TEST_RELEASE=0.2`
 * it is that release, which shows that the tests demand only what the release did.
 */
export const TESTED_ROOT: string =
  VERSION === undefined ? ROOT : await checkout(releaseOf(VERSION).commit);

/** The releases whose promises the tested package must keep. */
export const TESTED_RELEASES: readonly Release[] =
  VERSION === undefined ? RELEASES : [releaseOf(VERSION)];

/**
 * A user's temporary folder, in which the package is installed and `quorlite` is on the path.
 * Disposing kills the processes that were started in it, and removes it.
 */
export class Project implements AsyncDisposable {
  readonly directory: string = fs.mkdtempSync(join(tmpdir(), 'quorlite-release-'));
  /** The environment of the processes that start from now on. */
  readonly env: NodeJS.ProcessEnv;
  readonly #main: string;
  readonly #started: Program[] = [];
  readonly #shared: SharedProcess[] = [];

  /** `root` is a checkout with a built package. */
  constructor(root: string = TESTED_ROOT) {
    this.#main = join(root, MAIN);
    const bin = this.path('node_modules/.bin');
    fs.mkdirSync(bin, { recursive: true });
    fs.symlinkSync(root, this.path('node_modules/quorlite'));
    const launcher = `#!/bin/sh\nexec node '${this.#main}' "$@"\n`;
    fs.writeFileSync(join(bin, 'quorlite'), launcher, { mode: 0o755 });
    fs.writeFileSync(this.path('package.json'), '{"type":"module"}');
    const PATH = [bin, dirname(process.execPath), process.env['PATH']].join(delimiter);
    // With NODE_TEST_CONTEXT, a program that uses `node:test` would report in a binary format.
    this.env = { ...process.env, PATH, NODE_TEST_CONTEXT: undefined, QUORLITE_MACHINE: 'none' };
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  /** Imports an export path of the package, such as `quorlite/client`. */
  async import<Module>(specifier: string): Promise<Module> {
    const file = createRequire(this.path('package.json')).resolve(specifier);
    return (await import(pathToFileURL(file).href)) as Module;
  }

  /** Starts `quorlite`, or the Node program `script`. */
  start(args: readonly string[], stdin = '', script: string = this.#main): Program {
    const program = new Program(args, stdin, { script, cwd: this.directory, env: this.env });
    this.#started.push(program);
    return program;
  }

  /** Starts `quorlite` in a subfolder, which stands for a machine. `root` selects its release. */
  startIn(folder: string, args: readonly string[], root?: string): Program {
    const script = root === undefined ? this.#main : join(root, MAIN);
    const program = new Program(args, '', { script, cwd: this.path(folder), env: this.env });
    this.#started.push(program);
    return program;
  }

  /** Like `start`, but waits for the exit and asserts that it reports success. */
  async run(args: readonly string[], stdin = '', script?: string): Promise<Ended> {
    const ended = await this.start(args, stdin, script).ended();
    assert.equal(ended.code, 0, `${script ?? args.join(' ')}\n${ended.stdout}${ended.stderr}`);
    return ended;
  }

  /**
   * Like `run`, but in a process that is shared with other calls. It suits commands that tests
   * repeat many times, and that take no input, start no process and leave nothing running.
   */
  async call(args: readonly string[]): Promise<Ended> {
    const ended = await this.attempt(args);
    assert.equal(ended.code, 0, `${args.join(' ')}\n${ended.stdout}${ended.stderr}`);
    return ended;
  }

  /** Like `call`, but the command may fail. */
  attempt(args: readonly string[]): Promise<Ended> {
    let shared = this.#shared.find((one) => one.hasEnvironment(this.env));
    if (shared === undefined) {
      shared = new SharedProcess(this.#main, this.directory, this.env);
      this.#shared.push(shared);
    }
    return shared.run(args);
  }

  /** Returns the end of each process's standard error. */
  logs(): string {
    return this.#started.map(({ stderr }) => stderr.slice(-1000)).join('\n');
  }

  /** Sends SIGKILL to all processes at once, and waits for them to exit. */
  async kill(): Promise<void> {
    const all = [...this.#started.splice(0), ...this.#shared.splice(0)];
    await Promise.all(all.map((one) => one[Symbol.asyncDispose]()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    fs.rmSync(this.directory, { recursive: true, force: true });
  }
}
