import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { findFreePorts } from '../../../src/base/net/free-ports.ts';
import { readMountTable } from '../../../src/process/mount-table.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import { connect } from '../../../src/sdk/remote/connect.ts';
import { ELECTION_ARGS } from '../nodes.ts';
import { poll } from '../poll.ts';
import { MAIN, Program } from '../program.ts';

/** An application that runs the function in each request, and knows nothing of quorlite. */
const APPLICATION = `
const Database = require('better-sqlite3');
const fs = require('node:fs');
const scope = { Database, fs, require, state: { hadFile: fs.existsSync('app.db') } };
Object.defineProperty(scope, 'db', { get: () => (scope.state.db ??= new Database('app.db')) });
const server = require('node:http').createServer(async (request, response) => {
  const { code, argument } = JSON.parse(await require('node:stream/consumers').text(request));
  try {
    const value = await eval("(" + code + ")")(scope, argument);
    response.end(JSON.stringify({ value }));
  } catch ({ message, code }) {
    response.end(JSON.stringify({ error: { message, code } }));
  }
});
server.listen(Number(process.env.PORT), '127.0.0.1');
`;

/** Machines on loopback, each with a directory, a node and the application. */
export class Machines implements AsyncDisposable {
  readonly root: string = mkdtempSync(join(tmpdir(), 'quorlite-run-'));
  readonly programs: (Program | null)[] = [];
  /** Further variables for each machine's next start. */
  readonly environments: NodeJS.ProcessEnv[] = [];
  /** The CLI of another release, for each machine's next start. */
  readonly scripts: string[] = [];
  /** Whether the last machine joins the others as their witness. */
  hasWitness = false;
  readonly #ports: readonly number[];
  readonly #count: number;
  readonly #advertised: string[] = [];

  constructor(count: number, ports: readonly number[]) {
    this.#count = count;
    this.#ports = ports;
    for (let at = 0; at < count; at++) {
      mkdirSync(this.path(at));
      writeFileSync(this.path(at, 'app.cjs'), APPLICATION);
    }
  }

  /** `advertise` returns the port at which the other nodes reach a node's peer port. */
  static async make(
    count: number,
    advertise?: (port: number) => Promise<number>,
  ): Promise<Machines> {
    const ports = await findFreePorts(3 * count);
    const machines = new Machines(count, ports);
    if (advertise !== undefined)
      for (const port of ports.filter((_, at) => at % 3 === 1))
        machines.#advertised.push(`127.0.0.1:${await advertise(port)}`);
    return machines;
  }

  path(at: number, ...names: string[]): string {
    return join(this.root, `m${at}`, ...names);
  }

  url(at: number): string {
    return `http://127.0.0.1:${this.#ports[3 * at]}`;
  }

  /** The port that a machine's application gets in `PORT`. */
  applicationPort(at: number): number {
    return this.#ports[3 * at + 2] as number;
  }

  client(at = 0): Quorlite {
    return connect({ nodes: [this.url(at)] });
  }

  /** Starts `quorlite run` with `flags`. `command` is the application, or null for `serve`. */
  start(
    at: number,
    flags: readonly string[] = [],
    command: readonly string[] | null = [process.execPath, 'app.cjs'],
  ): Program {
    const peer = (one: number) => `127.0.0.1:${this.#ports[3 * one + 1]}`;
    const founders = this.hasWitness ? this.#count - 1 : this.#count;
    const peers = Array.from({ length: founders }, (_, one) => this.#advertised[one] ?? peer(one));
    const role = at < founders ? ['--bootstrap-expect', `${founders}`] : ['--role', 'witness'];
    const cluster = this.#count === 1 ? [] : ['--join', peers.join(), ...role];
    const own = ['--id', `m${at}`, '--http', this.url(at).slice(7), '--peer', peer(at)];
    if (at in this.#advertised) own.push(`--peer-advertise=${this.#advertised[at]}`);
    const env = { ...process.env, ...this.environments[at], PORT: String(this.#ports[3 * at + 2]) };
    const options = [...own, ...cluster, ...ELECTION_ARGS, ...flags];
    const words = command === null ? ['serve', ...options] : ['run', ...options, '--', ...command];
    const script = this.scripts[at] ?? MAIN;
    const program = new Program(words, '', { cwd: this.path(at), env, script });
    this.programs[at] = program;
    return program;
  }

  /** Starts `quorlite exec` on a machine. */
  exec(at: number, words: readonly string[], stdin = ''): Program {
    return new Program(['exec', ...words], stdin, { cwd: this.path(at) });
  }

  startAll(flags: readonly string[] = []): void {
    for (let at = 0; at < this.#count; at++) this.start(at, flags);
  }

  async kill(at: number): Promise<void> {
    await this.programs[at]?.[Symbol.asyncDispose]();
    this.programs[at] = null;
  }

  /** Runs `code` in a machine's application. It gets `{ db, Database, fs, require, state }`. */
  async call<T>(at: number, code: (...given: never[]) => T, argument: unknown = null): Promise<T> {
    const body = JSON.stringify({ code: String(code), argument });
    const url = `http://127.0.0.1:${this.#ports[3 * at + 2]}`;
    const response = await fetch(url, { method: 'POST', body, headers: { connection: 'close' } });
    const { value, error } = (await response.json()) as { value: T; error?: Error };
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return value;
  }

  /** The process id of the application on a machine, or null if it does not answer. */
  pid(at: number): Promise<number | null> {
    return this.call(at, () => process.pid).catch(() => null);
  }

  /** Waits for a machine, other than `not`, whose route says that it is active. */
  active(not = -1): Promise<number> {
    return poll('an active copy', async () => {
      for (const [at, program] of this.programs.entries()) {
        if (!program || at === not) continue;
        const response = await fetch(`${this.url(at)}/active`).catch(() => null);
        if (response?.status === 200 && (await this.pid(at)) !== null) return at;
      }
      return null;
    }).catch((cause: unknown) => {
      const logs = this.programs.map((program) => program?.stderr.slice(-2000));
      throw new Error(`No machine is active:\n${logs.join('\n')}`, { cause });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.programs.map((_, at) => this.kill(at)));
    try {
      removeWithMounts(this.root);
    } catch {
      // A node that was killed while it sealed a folder leaves its mount a moment later.
      await delay(2000);
      removeWithMounts(this.root);
    }
  }
}

/** Also removes the mounts of a test, such as the dead ones of killed nodes, the newest first. */
function removeWithMounts(root: string): void {
  for (const { point } of readMountTable('self').reverse())
    if (point.startsWith(`${root}/`)) execFileSync('umount', ['-l', point]);
  rmSync(root, { recursive: true, force: true });
}
