/**
 * The promise on history: while a moment of its window cannot be had, each node says so, also after
 * any restart. A node says nothing of a database whose history is whole.
 */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import type { ScriptSteps } from '../scripted/steps.ts';

const SETTLE_MS = 240_000;

const NAMES = ['young', 'busy', 'renamed', 'shop', 'dropped'];

/** A database outgrows the limit. The operator renames it, and then accepts that or drops it. */
export async function outgrowHistory(steps: ScriptSteps): Promise<void> {
  const { first, draw } = steps;
  await fill(steps, 'young', 1);
  await steps.pause(5000);
  await expectEverywhere(steps, '');
  const at = await fill(steps, 'busy', 40);
  await steps.expectRefusal(first, {
    what: 'an early fork',
    run: ({ db }) => db.databases.fork('busy', 'early', { at }),
    code: 'not-kept',
  });
  await expectEverywhere(steps, 'history-short busy');
  for (const kind of [draw.pick(['kill', 'power', 'restart'] as const), 'blackout'] as const) {
    await steps.inject(kind, draw.pick(steps.cluster.members), 500);
    await steps.pause(20_000);
    await expectEverywhere(steps, 'history-short busy');
  }
  await steps.insist(first, 'rename', ({ db }) => db.databases.rename('busy', 'renamed'));
  await expectEverywhere(steps, 'history-short renamed');
  const isDropped = draw.percent(50);
  await steps.insist(first, 'end it', ({ db }) =>
    isDropped
      ? db.databases.drop('renamed', { onWarning() {} })
      : db.databases.configure('renamed', { historyMs: 10_000 }),
  );
  await expectEverywhere(steps, '');
}

/** One node gives a history up, and fetches it again. Then all give it up. */
export async function giveUpHistory(steps: ScriptSteps): Promise<void> {
  const { first, cluster } = steps;
  await fill(steps, 'shop', 5);
  const group = must(steps.partsOf(first).agent.named.get('shop'), () => 'No shop').record.id;
  for (const machines of [[first], cluster.members]) {
    await steps.pause(200_000);
    await expectEverywhere(steps, '');
    const failures = machines.map((one) =>
      one.ask(() => Promise.resolve(steps.partsOf(one).node.history.giveUp(group, 'a bad sector'))),
    );
    await Promise.all(failures);
  }
  await steps.pause(60_000);
  await steps.inject('kill', first, 500);
  await expectEverywhere(steps, 'history-given-up shop');
}

/** A full disk takes the history of one database, and the undo of another. */
export async function fillHistoryDisk(steps: ScriptSteps): Promise<void> {
  const { first } = steps;
  for (const name of ['shop', 'dropped']) {
    await fill(steps, name, 5);
    await steps.insist(first, 'configure', ({ db }) =>
      db.databases.configure(name, { historyMs: 180_000 }),
    );
  }
  await steps.insist(first, 'drop', ({ db }) => db.databases.drop('dropped'));
  await steps.pause(5000);
  const { capacity } = first.disk;
  first.disk.capacity = { bytes: FREE_BYTES.writes - 1, counts: () => false };
  await steps.pause(10_000);
  first.disk.capacity = capacity;
  await steps.inject('restart', first, 500);
  await expectEverywhere(steps, 'history-short shop, undo-deleted dropped');
  await expectEverywhere(steps, '');
}

/** Makes a database, and overwrites its row. Returns the log index before those writes. */
async function fill(steps: ScriptSteps, name: string, writes: number): Promise<number> {
  let index = 0;
  await steps.insist(steps.first, 'create', async ({ db }) => {
    await db.databases.create(name);
    ({ index } = await db.database(name).execute('CREATE TABLE t (id PRIMARY KEY, v)'));
  });
  for (let write = 0; write < writes; write++)
    await steps.insist(steps.first, 'write', ({ db }) =>
      db.database(name).execute('REPLACE INTO t VALUES (1, randomblob(30000))'),
    );
  return index;
}

/** Looks only at the databases of these scripts. */
async function expectEverywhere({ world, cluster }: ScriptSteps, wanted: string): Promise<void> {
  const complaint = await world.eventually(SETTLE_MS, () => {
    for (const { id, running } of cluster.members) {
      if (running === null) return `${id} does not run`;
      const own = running.node.problems
        .current()
        .filter(({ check, subject }) => check === 'history' && NAMES.includes(subject));
      const found = own
        .map(({ kind, subject }) => `${kind} ${subject}`)
        .sort()
        .join(', ');
      if (found !== wanted) return `${id} lists [${found}], not [${wanted}]`;
    }
    return null;
  });
  world.violate('reports', complaint);
}
