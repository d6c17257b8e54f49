import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, type IncomingMessage, request, type RequestOptions } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

import { ROOT } from '../../../../scripts/root.ts';
import { until } from '../../../cluster/nodes.ts';
import type { EngineMachine } from '../machine.ts';
import { ITEM_KINDS, type ItemKind, ProjectHistory } from './history.ts';

/** HAProxy listens here, in the test's own network. */
const BALANCER = '127.0.0.1';

const WEB_PORT = 8000;
const DOWNLOADS_PORT = 8001;
const SOURCES = [
  ...ITEM_KINDS.map((kind) => ({ kind, port: WEB_PORT })),
  { kind: 'files', port: DOWNLOADS_PORT },
] as const;

const PAUSE_MS = { write: 200, read: 500 };

/** A client gives up after this time. So a measured pause can be too long by as much. */
const REQUEST_MS = 5000;
const PROGRESS_MS = 120_000;

interface ServerAnswer {
  readonly numbers: readonly number[];
  readonly version: number;
}

/**
 * Writers and readers at one address, and more readers at each machine. All keep their connections
 * open, so a machine that has lost the volumes is still asked.
 */
export class ProjectClients implements AsyncDisposable {
  readonly history: ProjectHistory = new ProjectHistory();
  /** Writers that pause also close their connections. */
  isWriting = true;
  failedWrites = 0;
  readonly #ended = new AbortController();
  readonly #running: Promise<unknown>[] = [];
  readonly #urls: string[] = [];
  #sent = 0;

  constructor(hosts: readonly EngineMachine[]) {
    for (const port of [WEB_PORT, DOWNLOADS_PORT]) this.#running.push(this.#balance(hosts, port));
    for (const kind of ITEM_KINDS) this.#start('write', kind, `${BALANCER}:${WEB_PORT}`);
    for (const host of [BALANCER, ...hosts.map((machine) => machine.host)])
      for (const { kind, port } of SOURCES) this.#start('read', kind, `${host}:${port}`);
  }

  /** Waits until each writer has had `count` more writes acknowledged. */
  async written(count: number): Promise<void> {
    const sinceMs = Date.now();
    const hasWritten = (kind: ItemKind): boolean =>
      this.history.writes.filter((one) => one.kind === kind && one.beganMs > sinceMs).length >=
      count;
    await until('writes', () => ITEM_KINDS.every(hasWritten) || delay(100, null), PROGRESS_MS);
  }

  /** Waits until each reader has had another answer. */
  async read(): Promise<void> {
    const sinceMs = Date.now();
    for (const url of this.#urls) {
      const hasRead = (): boolean =>
        this.history.reads.some((one) => one.url === url && one.beganMs > sinceMs);
      await until(url, () => hasRead() || delay(100, null), PROGRESS_MS);
    }
  }

  /** Checks that the project has all acknowledged writes, and none that were taken back. */
  async checkContents(): Promise<void> {
    for (const { kind, port } of SOURCES) {
      const url = `http://${BALANCER}:${port}/${kind}/all`;
      const beganMs = Date.now();
      const { numbers } = await ask(url, {
        agent: false,
        signal: AbortSignal.timeout(PROGRESS_MS),
      });
      const span = { beganMs, endedMs: Date.now() };
      const found = new Set(numbers);
      const lost = this.history.required(kind, span).filter(({ number }) => !found.has(number));
      const kept = this.history.undone(kind, span).filter(({ number }) => found.has(number));
      assert.deepEqual({ url, lost, kept }, { url, lost: [], kept: [] });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort();
    await Promise.all(this.#running);
  }

  #start(role: 'write' | 'read', kind: ItemKind, address: string): void {
    const url = `http://${address}/${kind}`;
    if (role === 'read') this.#urls.push(url);
    this.#running.push(this.#repeat(role, kind, url));
  }

  async #repeat(role: 'write' | 'read', kind: ItemKind, url: string): Promise<void> {
    const agent = new Agent({ keepAlive: true });
    while (!this.#ended.signal.aborted) {
      const options = { agent, signal: AbortSignal.timeout(REQUEST_MS) };
      if (role === 'read') await this.#read(kind, url, options);
      else if (this.isWriting) await this.#write(kind, url, options);
      else agent.destroy();
      await delay(PAUSE_MS[role]);
    }
    agent.destroy();
  }

  async #write(kind: ItemKind, url: string, options: RequestOptions): Promise<void> {
    const write = { kind, url, number: ++this.#sent, beganMs: Date.now() };
    const answer = await ask(`${url}/${write.number}`, { ...options, method: 'PUT' }).catch(
      () => null,
    );
    if (answer === null) this.failedWrites++;
    else this.history.writes.push({ ...write, version: answer.version, endedMs: Date.now() });
  }

  async #read(kind: ItemKind, url: string, options: RequestOptions): Promise<void> {
    const beganMs = Date.now();
    const answer = await ask(`${url}/latest`, options).catch(() => null);
    if (answer === null) return;
    const { numbers, version } = answer;
    const number = Math.max(0, ...numbers);
    this.history.reads.push({ kind, url, number, version, beganMs, endedMs: Date.now() });
  }

  /** Runs HAProxy with the shipped file, changed as the manual says. */
  async #balance([first, second]: readonly EngineMachine[], port: number): Promise<void> {
    const path = `/haproxy-${port}.cfg`;
    const settings = readFileSync(`${ROOT}/deploy/run/haproxy.cfg`, 'utf8')
      .replace('bind :80', `bind ${BALANCER}:${port}`)
      .replaceAll('10.0.0.1:8080', `${first.host}:${port}`)
      .replaceAll('10.0.0.2:8080', `${second.host}:${port}`)
      .replaceAll(/.*10\.0\.0\.3.*\n/g, '')
      .replaceAll('port 4080', 'port 9000');
    first.write(path, settings);
    const child = spawn('haproxy', ['-q', '-db', '-f', first.pathOf(path)], { stdio: 'inherit' });
    this.#ended.signal.addEventListener('abort', () => child.kill());
    await once(child, 'exit');
  }
}

async function ask(url: string, options: RequestOptions): Promise<ServerAnswer> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on('error', reject).end();
  });
  const body = await json(response);
  assert.equal(response.statusCode, 200, `${url}: ${JSON.stringify(body)}`);
  return body as ServerAnswer;
}
