import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Project } from './project.ts';

/** The ports that kept data names. They lie below those of `findFreePorts`. */
const PORTS = { first: 21_000, count: 16 };
const EVENTUALLY_MS = 90_000;
const RETRY_MS = 100;

/** Returns the address with this number, from 0 to 15, as the processes of a site know it. */
export function address(number: number): string {
  return `127.0.0.1:${PORTS.first + number}`;
}

/** A project whose processes use the same addresses in every run, without occupying their ports. */
export class Site extends Project {
  /** The headers of all requests, such as credentials. */
  readonly headers: Record<string, string> = { 'content-type': 'application/json' };
  #firstPort = 0;
  #clockShiftMs = 0;

  static async create(root?: string): Promise<Site> {
    const [firstPort = 0] = await findFreePorts(PORTS.count);
    const site = new Site(root);
    site.#firstPort = firstPort;
    site.env['SHIFT_PORTS'] = [PORTS.first, PORTS.count, firstPort].join();
    site.env['NODE_OPTIONS'] =
      `${process.env['NODE_OPTIONS'] ?? ''} --import=${import.meta.resolve('./preload.ts')}`;
    return site;
  }

  /** Sets the clock of the processes that start from now on. It keeps running. */
  setClock(timeMs: number): void {
    this.#clockShiftMs = timeMs - Date.now();
    this.env['SHIFT_CLOCK_MS'] = String(this.#clockShiftMs);
  }

  /** Returns the time of that clock. */
  nowMs(): number {
    return Date.now() + this.#clockShiftMs;
  }

  /** Returns the port at which this process finds `address(number)`. */
  port(number: number): number {
    return this.#firstPort + number;
  }

  url(number: number): string {
    return `http://127.0.0.1:${this.port(number)}`;
  }

  /** Sends a request such as `GET /status` to `address(number)`. A JSON body is given as text. */
  fetch(number: number, line: string, options: RequestInit = {}): Promise<Response> {
    const [method = '', target = ''] = line.split(' ');
    const headers = { ...this.headers, ...Object.fromEntries(new Headers(options.headers)) };
    return fetch(this.url(number) + target, { redirect: 'manual', ...options, method, headers });
  }

  /** Like `fetch`, but asserts success, also of SQL statements, and returns the parsed response. */
  async json<Body>(number: number, line: string, body?: unknown, headers = {}): Promise<Body> {
    const sent = body === undefined ? null : JSON.stringify(body);
    const response = await this.fetch(number, line, { body: sent, headers });
    const text = await response.text();
    assert.ok(response.ok && !/"error":"[^"]/.test(text), `${line}: ${response.status} ${text}`);
    return JSON.parse(text || 'null') as Body;
  }

  /** Waits until the nodes at these addresses have applied all committed entries. */
  async ready(...numbers: readonly number[]): Promise<void> {
    for (const number of numbers) {
      await this.eventually(async () => {
        const response = await this.fetch(number, 'GET /readyz?sync&timeout=2s');
        assert.equal(response.status, 200, await response.text());
      });
    }
  }

  /** Repeats `attempt` until it does not throw. A timeout reports the output of the processes. */
  async eventually<Result>(attempt: () => Result | Promise<Result>): Promise<Result> {
    for (const deadlineMs = performance.now() + EVENTUALLY_MS; ; await pause(RETRY_MS)) {
      try {
        return await attempt();
      } catch (cause) {
        if (performance.now() > deadlineMs) throw new Error(`Timed out\n${this.logs()}`, { cause });
      }
    }
  }
}
