/**
 * A node misses a few rows of a large database, and needs a snapshot. It must be sent little more
 * than the pages that differ, whatever happens to its own file, and must end with the same content.
 */

import { decodePiece } from '../../../src/replication/host/snapshots/snapshot-wire.ts';
import { Calls } from '../../../src/replication/peer/calls.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import type { ScriptSteps } from './steps.ts';

const NAME = 'large';

const CHUNK_BYTES = 1_048_576;

/** More than any of the changes needs, even twice, and a tenth of the database. */
const SENT_BYTES_MAX = 250_000;

/** The first makes the file grow, and the second makes it shrink. */
const CHANGES = [
  insertOf(10),
  'DELETE FROM t WHERE rowid > (SELECT max(rowid) - 15 FROM t)',
  'UPDATE t SET v = randomblob(4000) WHERE rowid % 60 = 0',
];

const MISHAPS = ['none', 'damaged', 'changing', 'power'] as const;

/** Lets a node return after each mishap, and then restores the database. */
export async function returnToLarge(steps: ScriptSteps): Promise<void> {
  const { first, draw, world } = steps;
  await steps.insist(first, 'create', ({ db }) =>
    db.databases.create(NAME, { protocol: world.plan.hasChains ? 'chain' : 'raft' }),
  );
  await write(steps, first, `PRAGMA auto_vacuum = FULL; CREATE TABLE t (v); ${insertOf(620)}`);
  const holders = steps.cluster.members.filter(({ role }) => role !== 'witness');
  const absent = draw.pick(holders.filter((one) => one !== first));
  for (const [at, mishap] of draw.shuffle(MISHAPS).entries()) {
    await settle(steps, holders);
    const away = steps.inject('kill', absent, 20_000);
    await steps.pause(6000);
    await write(steps, first, String(CHANGES[at % CHANGES.length]));
    await settle(
      steps,
      holders.filter((one) => one !== absent),
    );
    if (mishap === 'damaged') damage(steps, absent);
    // The one chunk that a changed file spoils is sent whole.
    const bytesMax = SENT_BYTES_MAX + (mishap === 'changing' ? CHUNK_BYTES : 0);
    const linesBefore = refusalsIn(holders);
    using _count = countSent(steps, { to: absent, bytesMax }, () => {
      if (mishap === 'changing') damage(steps, absent);
      if (mishap === 'power') void steps.inject('power', absent, 500);
    });
    await away;
    await steps.pause(15_000);
    await settle(steps, holders);
    // Only a power failure can spoil what has been received.
    if (mishap !== 'power' && refusalsIn(holders) > linesBefore)
      world.violate('running', `a whole snapshot was refused after the mishap "${mishap}"`);
  }
  const at = new Date(world.clock.calendar());
  await steps.pause(100);
  await write(steps, first, draw.pick(CHANGES));
  await settle(steps, holders);
  using _count = countSent(steps, { to: absent, bytesMax: SENT_BYTES_MAX }, () => {});
  await steps.demand(first, 'restore', ({ db }) => db.databases.restore(NAME, { at }));
  await settle(steps, holders);
}

/** Calls `onSecond` before the second chunk is sent. Disposing judges the sum of all chunks. */
function countSent(
  { world }: ScriptSteps,
  { to: machine, bytesMax }: { readonly to: Machine; readonly bytesMax: number },
  onSecond: () => void,
): Disposable {
  let bytes = 0;
  let hasActed = false;
  const counting = intercept(Calls.prototype, 'call', (call) => {
    return function (this: Calls, to, question, done): () => void {
      const isChunk = to === machine.id && question.topic === TOPIC.snapshot;
      const piece = isChunk ? decodePiece(question.body) : null;
      if (piece !== null && piece.size > CHUNK_BYTES) bytes += question.body.length;
      if (piece?.offset === CHUNK_BYTES && !hasActed) {
        hasActed = true;
        onSecond();
      }
      return call.call(this, to, question, done);
    };
  });
  const judge = (): void => {
    counting[Symbol.dispose]();
    world.count('snapshots measured');
    if (bytes === 0 || bytes > bytesMax)
      world.violate('running', `${machine.id} was sent ${bytes} bytes of a snapshot`);
  };
  return { [Symbol.dispose]: judge };
}

/** Changes a byte of the second chunk in a machine's file. */
function damage(steps: ScriptSteps, machine: Machine): void {
  const { node, operations } = steps.partsOf(steps.first);
  const { id } = operations.get(NAME).record;
  const path = `${node.opened.storage.directory.databaseLocation(id)}/main.db`;
  machine.disk.flip(path, CHUNK_BYTES + steps.draw.below(CHUNK_BYTES));
  machine.isCorrupt = true;
}

/** Waits until the machines have the same rows, and empties their logs. */
async function settle(steps: ScriptSteps, machines: readonly Machine[]): Promise<void> {
  const sql = 'SELECT count(*) AS n, total(rowid * instr(v, zeroblob(1))) AS sum FROM t';
  const contents = new Set<string>();
  const run = async ({ db, node }: Running): Promise<void> => {
    contents.add(JSON.stringify(await db.database(NAME).query(sql, [], { level: 'linearizable' })));
    await (await node.databases.find(NAME)).compact();
  };
  for (const machine of machines) await steps.insist(machine, 'read and compact', run);
  if (contents.size > 1) steps.world.violate('running', `the rows differ: ${[...contents].join()}`);
}

function write(steps: ScriptSteps, machine: Machine, sql: string): Promise<void> {
  return steps.insist(machine, 'write', ({ db }) => db.database(NAME).execute(sql));
}

function refusalsIn(machines: readonly Machine[]): number {
  return machines.flatMap(({ lines }) => lines).filter((line) => line.includes('Cannot accept'))
    .length;
}

function insertOf(rows: number): string {
  return `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows})
    INSERT INTO t SELECT randomblob(4000) FROM n`;
}
