/**
 * An application that writes numbered *steps* to five files in turn: three databases, a log to
 * which it appends, and a file that it replaces. Each start checks that the files are of one
 * moment. After a failed check, it changes nothing, and answers with the reason.
 *
 * `POST /steps` takes some steps, and returns the last. `GET /steps/NUMBER` returns a kept one.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

/** The next instance uses the number of a lost step again, so a step also names its instance. */
export interface TurnStep {
  readonly number: number;
  /** When the instance has started. */
  readonly startedAt: number;
}

export interface TurnOptions {
  readonly folder: string;
  /** A port of the loopback interface. */
  readonly port: number;
  /** Whether it syncs before each answer. */
  readonly syncs: boolean;
  /** Whether it also takes steps between requests, so that a kill meets steps on their way. */
  readonly isBusy: boolean;
  /** Whether an append may survive without the commits just before it, as in release 0.8. */
  readonly allowsEarlyLines: boolean;
}

/** The names of the databases, whose files end in `.db`. */
export const TURN_DATABASES: readonly string[] = ['first', 'second', 'third'];

const LOG_TURN = TURN_DATABASES.length;
const REPLACED_TURN = LOG_TURN + 1;
const TURNS = REPLACED_TURN + 1;

/** Rows of many sizes, with an index in random order, change both old and new pages. */
const SCHEMA = `PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS step (number INTEGER PRIMARY KEY, startedAt, key UNIQUE, filler)`;
const INSERT = 'INSERT INTO step VALUES (?, ?, random(), randomblob(abs(random() % 1500)))';

/** Starts the application. */
export function serveTurns(options: TurnOptions): void {
  const { folder, port, syncs, isBusy } = options;
  const files = new TurnFiles(folder);
  const failure = failureOf(() => files.resume(options));
  const work = (isAnswered: boolean): TurnStep => {
    for (let left = randomInt(3 * TURNS); left > 0; left--) files.step();
    let last = files.step();
    // A later step of the replaced file leaves no trace of this one.
    if (last.number % TURNS === REPLACED_TURN && isAnswered) last = files.step();
    if (syncs) files.sync();
    return last;
  };
  if (isBusy && failure === null) setInterval(() => work(false), 2);
  createServer(({ method, url = '' }, response) => {
    if (url === '/health') response.end();
    else if (failure !== null) response.writeHead(500).end(failure);
    else if (method === 'POST') response.end(JSON.stringify(work(true)));
    else response.end(JSON.stringify(files.steps[Number(url.split('/')[2])] ?? null));
  }).listen({ host: '127.0.0.1', port });
}

class TurnFiles {
  /** All steps so far, by their number. */
  readonly steps: TurnStep[] = [];
  readonly #startedAt = Date.now();
  readonly #databases: readonly DatabaseSync[];
  readonly #logPath: string;
  readonly #log: number;
  readonly #replacedPath: string;

  constructor(folder: string) {
    this.#databases = TURN_DATABASES.map(
      (name) => new DatabaseSync(join(folder, `${name}.db`), { timeout: 60_000 }),
    );
    for (const database of this.#databases) database.exec(SCHEMA);
    this.#logPath = join(folder, 'steps.log');
    this.#log = fs.openSync(this.#logPath, 'a');
    this.#replacedPath = join(folder, 'step.json');
  }

  /** Reads the steps of earlier instances. Throws unless they are a beginning of all taken. */
  resume({ allowsEarlyLines }: TurnOptions): void {
    const kept = [...this.#databases.flatMap(stepsIn), ...this.#replacedSteps()];
    const count = kept.reduce((most, { number }) => Math.max(most, number + 1), 0);
    const lines = fs.readFileSync(this.#logPath, 'utf8').split('\n');
    assert.equal(lines.pop(), '', 'The last line of the log is torn');
    const logged = lines.map((line) => JSON.parse(line) as TurnStep);
    const timely = allowsEarlyLines ? logged.filter(({ number }) => number <= count) : logged;
    this.#adopt([...kept, ...timely]);
    fs.ftruncateSync(this.#log, Buffer.byteLength(timely.map(lineOf).join('')));
  }

  step(): TurnStep {
    const step = { number: this.steps.length, startedAt: this.#startedAt };
    const turn = step.number % TURNS;
    if (turn === LOG_TURN) fs.writeSync(this.#log, lineOf(step));
    else if (turn === REPLACED_TURN) this.#replace(step);
    else this.#databases[turn].prepare(INSERT).run(step.number, step.startedAt);
    this.steps.push(step);
    return step;
  }

  /** The sync of one file covers all earlier changes of its volume. */
  sync(): void {
    fs.fsyncSync(this.#log);
  }

  #adopt(found: readonly TurnStep[]): void {
    for (const step of found.toSorted((left, right) => left.number - right.number)) {
      const { length } = this.steps;
      // The replaced file has only the last of its steps.
      if (length % TURNS === REPLACED_TURN && step.number === length + 1)
        this.steps.push({ ...this.steps[length - 1], number: length });
      assert.equal(step.number, this.steps.length, `Step ${length} is missing, or there twice`);
      const earliest = this.steps.at(-1)?.startedAt ?? 0;
      assert.ok(step.startedAt >= earliest, `Step ${step.number} is of an earlier instance`);
      this.steps.push(step);
    }
    const due = this.steps.findLast(({ number }) => number % TURNS === REPLACED_TURN);
    assert.equal(this.#replacedSteps()[0]?.number, due?.number, 'The replaced file is outdated');
  }

  #replacedSteps(): TurnStep[] {
    if (!fs.existsSync(this.#replacedPath)) return [];
    return [JSON.parse(fs.readFileSync(this.#replacedPath, 'utf8')) as TurnStep];
  }

  #replace(step: TurnStep): void {
    fs.writeFileSync(`${this.#replacedPath}.new`, lineOf(step));
    fs.renameSync(`${this.#replacedPath}.new`, this.#replacedPath);
  }
}

function stepsIn(database: DatabaseSync): TurnStep[] {
  assert.equal(database.prepare('PRAGMA integrity_check').get()?.['integrity_check'], 'ok');
  const rows = database.prepare('SELECT number, startedAt FROM step').all();
  return rows.map((row) => ({
    number: Number(row['number']),
    startedAt: Number(row['startedAt']),
  }));
}

function lineOf(step: TurnStep): string {
  return `${JSON.stringify(step)}\n`;
}

function failureOf(check: () => void): string | null {
  try {
    check();
    return null;
  } catch (error) {
    return `The files are not of one moment: ${String(error)}`;
  }
}
