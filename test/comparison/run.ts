/**
 * Sends the same generated requests to quorlite and rqlite, and explains every difference between
 * their responses.
 *
 *     node test/comparison/run.ts --rqlited FILE [--requests 2000] [--seed 1]
 *
 * FILE is the server program of a current rqlite. Exits with 1 if `differences.ts` does not explain
 * a difference.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { findRoles } from '../../bench/systems/cluster.ts';
import { startQuorlite } from '../../bench/systems/quorlite.ts';
import { nameOfRqlite, startRqlite } from '../../bench/systems/rqlite.ts';
import { type Difference, textOf } from './compare.ts';
import { conversationOf } from './conversation.ts';
import { CLASSES, type DifferenceClass, explain } from './differences.ts';
import { CONTENT, Pair } from './pair.ts';
import { ApiClient, type ApiRequest, curlOf } from './request.ts';
import { shrink } from './shrink.ts';

/** The maximum number of unexplained differences to minimize and print. */
const SHOWN_MAX = 10;
const SHOWN_LENGTH = 500;

/** An unexplained difference and the request sequence that led to it. */
interface Unexplained {
  readonly difference: Difference;
  readonly conversation: readonly ApiRequest[];
}

const { values } = parseArgs({
  options: {
    rqlited: { type: 'string' },
    requests: { type: 'string', default: '2000' },
    seed: { type: 'string', default: '1' },
  },
});
if (values.rqlited === undefined)
  throw new Error('Cannot compare without rqlite: give the path of its server with --rqlited FILE');
const binary = values.rqlited;
const rqlite = nameOfRqlite(binary);
const interrupt = new AbortController();
process.once('SIGINT', () => interrupt.abort()).once('SIGTERM', () => interrupt.abort());

await using resources = new AsyncDisposableStack();
const pair = await startPair();
const counts = new Map<DifferenceClass, number>();
const unexplained = new Map<string, Unexplained>();
let sent = 0;
for (let number = 0; sent < Number(values.requests); number++) await converse(number);
report();
for (const found of [...unexplained.values()].slice(0, SHOWN_MAX)) await show(found);
process.exitCode = unexplained.size === 0 ? 0 : 1;

async function startPair(): Promise<Pair> {
  const folder = await mkdtemp(path.join(tmpdir(), 'quorlite-comparison-'));
  resources.defer(async () => rm(folder, { recursive: true, force: true }));
  const settingsOf = (name: string) => ({ name, nodes: 1, directory: path.join(folder, name) });
  const ours = resources.use(
    await startQuorlite({ ...settingsOf('quorlite'), syncDelayMs: 0, tls: null }),
  );
  const theirs = resources.use(await startRqlite({ ...settingsOf('rqlite'), binary }));
  const [our, their] = [
    await findRoles(ours, interrupt.signal),
    await findRoles(theirs, interrupt.signal),
  ];
  return new Pair(
    resources.use(new ApiClient(our.leader.target)),
    resources.use(new ApiClient(their.leader.target)),
  );
}

/** Sends one request sequence to quorlite and rqlite. Stops early once their data may differ. */
async function converse(number: number): Promise<void> {
  await pair.clear();
  const conversation: ApiRequest[] = [];
  for (const request of conversationOf(Number(values.seed), number)) {
    interrupt.signal.throwIfAborted();
    conversation.push(request);
    const differences = await pair.ask(request);
    sent++;
    const explained = explain(differences);
    for (const reason of new Set(explained.map((each) => each.reason))) {
      if (reason !== null) counts.set(reason, (counts.get(reason) ?? 0) + 1);
    }
    for (const { difference, reason } of explained) {
      const kind = kindOf(difference);
      if (reason !== null || unexplained.has(kind)) continue;
      unexplained.set(kind, { difference, conversation: [...conversation] });
    }
    if (explained.some(({ difference, reason }) => reason?.spreads ?? difference.at === CONTENT))
      return;
  }
}

/** Returns a key that groups differences which probably have the same cause. */
function kindOf({ at, ours, theirs }: Difference): string {
  return [at, typeof ours, typeof theirs].join(' ');
}

function report(): void {
  const widthMax = Math.max(...CLASSES.map(({ name }) => name.length));
  for (const reason of CLASSES) {
    const count = String(counts.get(reason) ?? 0);
    console.log(`${reason.name.padEnd(widthMax)} ${count.padStart(6)}  ${reason.sentence}`);
  }
  console.log(
    `\n${sent} requests to quorlite and ${rqlite}, seed ${values.seed}: ` +
      `${unexplained.size} kinds of unexplained differences`,
  );
}

async function show({ difference, conversation }: Unexplained): Promise<void> {
  const kind = kindOf(difference);
  const requests = await shrink(pair, conversation, (differences) =>
    explain(differences).some((each) => each.reason === null && kindOf(each.difference) === kind),
  );
  console.log(
    `\nDifference in ${difference.at}. To reproduce, set NODE to the URL of an empty node:`,
  );
  for (const request of requests) console.log(`  ${curlOf(request)}`);
  console.log(`  quorlite: ${textOf(difference.ours).slice(0, SHOWN_LENGTH)}`);
  console.log(`  rqlite:   ${textOf(difference.theirs).slice(0, SHOWN_LENGTH)}`);
}
