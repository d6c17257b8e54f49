import { Agent, type IncomingMessage, request } from 'node:http';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { problemOf, Program } from '../systems/program.ts';
import type { SqlRequest } from './workloads.ts';

/** Where a node keeps its data, listens, and finds the first node. */
export interface NodePlace {
  readonly id: string;
  readonly data: string;
  readonly http: string;
  readonly peer: string;
  readonly join: string | null;
}

/** A server with rqlite's API. */
export interface ServerKind {
  readonly name: string;
  readonly binary: string;
  readonly args: (place: NodePlace) => readonly string[];
}

const POLL_MS = 100;

/** A cluster that gets one node after the other. Requests go to the first. */
export class GrowingCluster implements AsyncDisposable {
  readonly #kind: ServerKind;
  readonly #directory: string;
  readonly #programs: Program[] = [];
  readonly #agent = new Agent({ keepAlive: true });
  #first: NodePlace | null = null;

  constructor(kind: ServerKind, directory: string) {
    this.#kind = kind;
    this.#directory = directory;
  }

  get pids(): readonly number[] {
    return this.#programs.filter(({ running }) => running).map(({ pid }) => pid);
  }

  /** Starts a node, and waits until it answers `sql` from its own data. */
  async add(sql: string): Promise<void> {
    const [http, peer] = await findFreePorts(2);
    const id = `n${this.#programs.length + 1}`;
    const place = {
      id,
      data: path.join(this.#directory, id),
      http: `127.0.0.1:${http}`,
      peer: `127.0.0.1:${peer}`,
      join: this.#first?.peer ?? null,
    };
    this.#first ??= place;
    const program = new Program(this.#kind.binary, this.#kind.args(place));
    this.#programs.push(program);
    program.start();
    while (!(await answers(place, sql))) {
      const problem = problemOf(this.#kind.name, this.#programs);
      if (problem !== null) throw new Error(problem);
      await pause(POLL_MS);
    }
  }

  /** Returns the answer as JSON. @throws {Error} if a statement fails */
  async run(sql: SqlRequest): Promise<string> {
    const answer = await text(await this.send(sql.path, JSON.stringify(sql.statements)));
    if (answer.includes('"error"')) throw new Error(`${this.#kind.name} answered ${answer}`);
    return answer;
  }

  /** Sends JSON or a file, or else a GET. @throws {Error} unless the status is 200 */
  async send(route: string, body: string | Readable | null): Promise<IncomingMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const type = typeof body === 'string' ? 'application/json' : 'application/octet-stream';
    const method = body === null ? 'GET' : 'POST';
    // An operator's copy does not share a connection with the application's requests.
    const agent = typeof body === 'string' && this.#agent;
    const options = { method, agent, headers: { 'Content-Type': type } };
    const sent = request(`http://${this.#first?.http}${route}`, options, resolve);
    sent.on('error', reject);
    if (body === null || typeof body === 'string') sent.end(body);
    else body.pipe(sent);
    const response = await promise;
    if (response.statusCode === 200) return response;
    throw new Error(`${this.#kind.name} answered ${route} with ${await text(response)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    await Promise.all(this.#programs.map(async (program) => program.end('SIGTERM')));
  }
}

async function answers({ http }: NodePlace, sql: string): Promise<boolean> {
  try {
    const ready = await fetch(`http://${http}/readyz`);
    await ready.arrayBuffer();
    if (!ready.ok) return false;
    const answer = await fetch(`http://${http}/db/query?level=none&q=${encodeURIComponent(sql)}`);
    return (await answer.text()).includes('"values"');
  } catch {
    // The node does not listen yet.
    return false;
  }
}
