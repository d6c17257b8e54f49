/**
 * Reads, writes and compare-and-set on one register at a time, through every node and without
 * retries. Porcupine judges the history.
 *
 * Every written value is new, so a refused write needs no record: a read of its value is illegal.
 */
import { execFile } from 'node:child_process';
import { appendFileSync, closeSync, openSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

import { must } from '../../../src/base/pure/assert.ts';
import { knownCode } from '../../../src/base/pure/error-table.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { type Answered, isAcknowledged, numberIn, send } from '../../fault/sql.ts';
import type { Check } from '../findings.ts';
import { PROGRAM_PATHS } from '../programs.ts';
import { RESULTS } from '../results.ts';
import type { Scene, Traffic } from '../scene.ts';
import { createDatabase, isRefusal } from './databases.ts';

/** A line of the history. A register that was never written has the value 0. */
interface RegisterOperation extends RegisterRequest {
  readonly client: number;
  readonly node: string;
  readonly outcome: 'done' | 'mismatch' | 'unknown';
  readonly callMicroseconds: number;
  readonly returnMicroseconds: number;
}

interface RegisterRequest {
  readonly key: number;
  readonly kind: 'read' | 'write' | 'compare-and-set';
  /** The value to write, or that was read. */
  readonly value: number;
  /** Only compare-and-set uses it. */
  readonly expected: number;
}

const OPERATIONS_PER_SECOND = 24;
const CLIENTS_PER_NODE = 2;
/** The clients go on to the next key after this many operations. */
const KEY_OPERATIONS_MAX = 200;
/**
 * They also go on after this many unknown outcomes, each of which can double the search. Requests
 * that are under way can add one for each client.
 */
const KEY_UNKNOWNS_MAX = 3;
/** Older keys are deleted. Their last request has ended minutes before. */
const KEYS_KEPT = 100;
const NODE_TIMEOUT_MS = 3000;
/** Shorter than most pauses, so that a resumed node finds reads that began after newer writes. */
const CLIENT_TIMEOUT_MS = 4000;
const KINDS = ['read', 'read', 'write', 'compare-and-set'] as const;

/** Starts the workload. */
export async function registers(scene: Scene): Promise<Traffic> {
  const { testbed, findings, out } = scene;
  const check = findings.check('Porcupine finds a register linearizable');
  await createDatabase(testbed.client, 'registers', [
    'CREATE TABLE register (key INTEGER PRIMARY KEY, value INTEGER)',
    `CREATE TRIGGER prune AFTER INSERT ON register
     BEGIN DELETE FROM register WHERE key < new.key - ${KEYS_KEPT}; END`,
  ]);
  const history = openSync(path.join(out, RESULTS.history), 'w');
  const clients = new RegisterClients(scene, history);
  const count = CLIENTS_PER_NODE * testbed.nodes.length;
  return {
    loops: Array.from({ length: count }, (_, client) => ({
      name: 'register operation',
      everyMs: (1000 * count) / OPERATIONS_PER_SECOND,
      step: () => clients.operate(client),
    })),
    finish: async () => {
      closeSync(history);
      await askPorcupine(scene, check);
    },
  };
}

class RegisterClients {
  readonly #scene: Scene;
  readonly #history: number;
  #current = { key: 0, operations: 0, unknowns: 0, lastSeen: 0 };
  #values = 0;

  constructor(scene: Scene, history: number) {
    this.#scene = scene;
    this.#history = history;
  }

  async operate(client: number): Promise<void> {
    const { testbed, onLatency } = this.#scene;
    const node = client % testbed.nodes.length;
    const request = this.#nextRequest();
    const register = this.#current;
    const callMs = performance.now();
    const answer = await sendRequest(testbed.cluster.url(node), request);
    const returnMs = performance.now();
    const record = (outcome: RegisterOperation['outcome'], value: number): void => {
      const operation: RegisterOperation = {
        ...request,
        value,
        outcome,
        client,
        node: testbed.id(node),
        callMicroseconds: Math.floor(callMs * 1000),
        returnMicroseconds: Math.ceil(returnMs * 1000),
      };
      appendFileSync(this.#history, `${JSON.stringify(operation)}\n`);
      if (outcome === 'done') register.lastSeen = value;
      if (outcome === 'unknown') register.unknowns++;
    };
    if (!isAcknowledged(answer)) {
      const error = errorOf(answer);
      if (request.kind !== 'read' && !isRefusal(error)) record('unknown', request.value);
      throw error;
    }
    onLatency({ node, ms: returnMs - callMs });
    const number = (): number => must(numberIn(answer), () => `No number in ${answer.text}`);
    if (request.kind === 'read') record('done', number());
    else if (request.kind === 'write') record('done', request.value);
    else record(answer.text.includes('"rows_affected":1') ? 'done' : 'mismatch', request.value);
  }

  #nextRequest(): RegisterRequest {
    const { key, operations, unknowns } = this.#current;
    if (operations >= KEY_OPERATIONS_MAX || unknowns >= KEY_UNKNOWNS_MAX)
      this.#current = { key: key + 1, operations: 0, unknowns: 0, lastSeen: 0 };
    this.#current.operations++;
    this.#values++;
    const expected = this.#current.lastSeen;
    const drawn = this.#scene.random.pick(KINDS);
    // An UPDATE cannot match a register that has no row yet.
    const kind = drawn === 'compare-and-set' && expected === 0 ? 'write' : drawn;
    return { key: this.#current.key, kind, value: this.#values, expected };
  }
}

function sendRequest(
  url: string,
  { key, kind, value, expected }: RegisterRequest,
): Promise<Answered> {
  const statement = {
    read: `SELECT coalesce((SELECT value FROM register WHERE key = ${key}), 0)`,
    write: `REPLACE INTO register VALUES (${key}, ${value})`,
    'compare-and-set': `UPDATE register SET value = ${value}
      WHERE key = ${key} AND value = ${expected}`,
  }[kind];
  const route = kind === 'read' ? 'query?level=linearizable' : 'execute?transaction';
  const target = `${url}/db/${route}&db=registers&timeout=${NODE_TIMEOUT_MS}ms`;
  return send(target, JSON.stringify([statement]), CLIENT_TIMEOUT_MS);
}

function errorOf({ status, code, text }: Answered): QuorliteError {
  if (status === 0 && text.includes('ECONNREFUSED')) return new QuorliteError('unavailable', text);
  return new QuorliteError(knownCode(code) ?? 'unknown-outcome', text);
}

async function askPorcupine({ directory, out }: Scene, check: Check): Promise<void> {
  const program = path.join(directory, PROGRAM_PATHS.porcupine);
  const files = [RESULTS.history, RESULTS.picture].map((name) => path.join(out, name));
  const { stdout } = await promisify(execFile)(program, files, { maxBuffer: 64 * 1024 * 1024 });
  for (const line of stdout.split('\n').filter((one) => one !== '')) {
    const { key, operations, result } = JSON.parse(line) as {
      readonly key: number;
      readonly operations: number;
      readonly result: 'Ok' | 'Illegal' | 'Unknown';
    };
    const verdict = result === 'Illegal' ? 'not linearizable' : 'undecided';
    check.judge(result === 'Ok', () => `key ${key}, with ${operations} operations, is ${verdict}`);
  }
}
