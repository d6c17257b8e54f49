import assert from 'node:assert/strict';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import {
  type ApplicationReport,
  instanceStateText,
} from '../../../src/base/pure/application-report.ts';
import { until } from '../nodes.ts';
import { type Ended, runProgram } from '../program.ts';
import type { Machines } from './machines.ts';

/**
 * Records each start and each clean end with its version, and answers with all records. It is not
 * healthy while there is a file `warming`, or after a request for `/sicken`.
 */
const SERVER = `
const fs = require('node:fs');
if (fs.existsSync('broken')) process.exit(7);
const version = fs.readFileSync('VERSION', 'utf8').trim();
const db = new (require('node:sqlite').DatabaseSync)('data/app.db', { timeout: 60000 });
db.exec('CREATE TABLE IF NOT EXISTS event (text)');
const record = (text) => db.prepare('INSERT INTO event VALUES (?)').run(text + version);
record('+');
process.on('SIGTERM', () => process.exit(void record('-')));
let isSick = false;
require('node:http').createServer((request, response) => {
  isSick ||= request.url === '/sicken';
  response.writeHead(isSick || fs.existsSync('warming') ? 500 : 200, { connection: 'close' });
  response.end(db.prepare("SELECT group_concat(text, ' ') AS text FROM event").get().text);
}).listen(Number(process.env.PORT), '127.0.0.1');
`;

/** Each report costs every node some work. */
export const POLL_MS = 100;

/** An application with a version and a health address, and what its operator does. */
export class Deployed {
  readonly #machines: Machines;

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  deploy(at: number, version: string): void {
    const machines = this.#machines;
    for (const [name, text] of Object.entries({ 'server.cjs': SERVER, VERSION: `${version}\n` })) {
      writeFileSync(machines.path(at, 'next'), text);
      renameSync(machines.path(at, 'next'), machines.path(at, name));
    }
  }

  /** Deploys version 1 to a new machine, and starts its node. */
  install(at: number, flags: readonly string[]): void {
    mkdirSync(this.#machines.path(at, 'data'));
    this.deploy(at, '1');
    this.start(at, flags);
  }

  start(at: number, flags: readonly string[]): void {
    const own = ['--health', this.#url(at), '--app-version-file', 'VERSION'];
    this.#machines.start(at, [...own, ...flags], [process.execPath, 'server.cjs']);
  }

  async get(at: number, path = ''): Promise<string> {
    return await (await fetch(this.#url(at) + path)).text();
  }

  /** Runs a command of quorlite against the node of a machine. */
  run(at: number, words: string): Promise<Ended> {
    return runProgram([...words.split(' '), '--url', this.#machines.url(at)]);
  }

  /** Waits until the states of the nodes, in the order of their ids, match `states`. */
  async shows(at: number, states: RegExp): Promise<ApplicationReport> {
    let text = '';
    const look = async (): Promise<ApplicationReport | null> => {
      await delay(POLL_MS);
      const response = await fetch(`${this.#machines.url(at)}/application`).catch(() => null);
      text = (await response?.text()) ?? '';
      if (response?.ok !== true) return null;
      const report = JSON.parse(text) as ApplicationReport;
      return states.test(report.nodes.map(instanceStateText).join(' ')) ? report : null;
    };
    return await until(String(states), look).catch((cause: unknown) => {
      const logs = this.#machines.programs.map((one) => one?.stderr);
      throw new Error([text, ...logs].join('\n'), { cause });
    });
  }

  #url(at: number): string {
    return `http://127.0.0.1:${this.#machines.applicationPort(at)}`;
  }
}

/** Checks the exit code and the output of a command. */
export function assertEnded({ code, stdout, stderr }: Ended, wanted: number, output: RegExp): void {
  assert.match(stdout + stderr, output);
  assert.equal(code, wanted, stdout + stderr);
}
