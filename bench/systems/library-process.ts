/** An application process that embeds one node and calls it through the library API. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';

import type { open, OpenOptions, Quorlite } from '../../src/index.ts';
import { COUNTERS, READ_COUNTER, WRITE_COUNTER } from '../transactions/increment.ts';
import { INSERT_PERSON, personOf, SCHEMA } from '../workloads/schema.ts';

/** A request from the parent process. */
export type LibraryQuestion =
  /** `root` is the built copy of the repository to use. */
  | { readonly kind: 'open'; readonly root: string; readonly options: OpenOptions }
  /** Creates the tables. Sent to only one node. */
  | { readonly kind: 'prepare' }
  | {
      readonly kind: 'measure';
      readonly operation: LibraryOperation;
      readonly callers: number;
      readonly measureMs: number;
    };

/** The operations that can be measured. */
export type LibraryOperation = 'insert' | 'transaction';

/** The combined result of all concurrent callers. `cpuMicroseconds` is the CPU time per call. */
export interface LibraryResult {
  readonly calls: number;
  readonly elapsedMs: number;
  readonly cpuMicroseconds: number;
}

/** A response to the parent process. `leader` is the leader's node id. */
export type LibraryAnswer =
  | { readonly kind: 'ready'; readonly leader: string }
  | { readonly kind: 'measured'; readonly result: LibraryResult }
  | { readonly kind: 'failed'; readonly message: string };

let db: Quorlite | null = null;

process.on('message', (question) => void report(question as LibraryQuestion));
// Ctrl-C signals the whole process group. Ignore it, because the parent stops this process.
process.on('SIGINT', () => undefined);

async function report(question: LibraryQuestion): Promise<void> {
  const answered = await answer(question).catch((error: unknown): LibraryAnswer => ({
    kind: 'failed',
    message: String(error),
  }));
  process.send?.(answered);
}

async function answer(question: LibraryQuestion): Promise<LibraryAnswer> {
  if (question.kind === 'open') {
    const { href } = pathToFileURL(path.join(question.root, 'dist/index.js'));
    db = await ((await import(href)) as { open: typeof open }).open(question.options);
  }
  if (db === null) throw new Error('The database is not open yet');
  if (question.kind === 'measure') {
    return { kind: 'measured', result: await measure(db, question) };
  }
  if (question.kind === 'prepare') await db.batch([...SCHEMA, ...COUNTERS]);
  return { kind: 'ready', leader: (await db.cluster.leader())?.id ?? '' };
}

async function measure(
  database: Quorlite,
  { operation, callers, measureMs }: Extract<LibraryQuestion, { kind: 'measure' }>,
): Promise<LibraryResult> {
  const cpu = process.cpuUsage();
  const startedMs = performance.now();
  const untilMs = startedMs + measureMs;
  let calls = 0;
  const call = async (caller: number): Promise<void> => {
    for (; performance.now() < untilMs; calls++) {
      if (operation === 'transaction') await increment(database, caller);
      else await database.execute(INSERT_PERSON, personOf(calls));
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
  const { user, system } = process.cpuUsage(cpu);
  const elapsedMs = performance.now() - startedMs;
  return { calls, elapsedMs, cpuMicroseconds: (user + system) / calls };
}

function increment(database: Quorlite, id: number): Promise<unknown> {
  return database.transaction(async (tx) => {
    const counter = await tx.get<{ value: number }>(READ_COUNTER, [id]);
    await tx.execute(WRITE_COUNTER, [(counter?.value ?? 0) + 1, id]);
  });
}
