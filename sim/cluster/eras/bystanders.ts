/** Short tasks on databases that no owner has. They run without faults, and must succeed. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Running } from '../machine.ts';
import { appendAndRead, fileWith, idsIn, upload } from '../rows.ts';
import type { Mark } from './model.ts';
import type { Owner } from './owner.ts';
import type { Setting } from './setting.ts';

/** Far less than the time between two checkpoints. */
const SHORT_WINDOW_MS = 3000;

/** By then, the archive has all earlier writes. */
const UPLOAD_MS = 5000;

/**
 * A dropped database comes back after another one has had its name. Then it is erased before the
 * archive has its end. Returns a mark of `owner` from just before that.
 */
export async function reuseAndErase(owner: Owner): Promise<Mark> {
  const { setting } = owner;
  const { world } = setting.cluster;
  await demand(setting, 'bring back a name that was reused', async ({ db }) => {
    await db.databases.create('erased');
    await appendAndRead(db.database('erased'), 1);
    await db.databases.drop('erased');
    await db.databases.create('erased');
    await db.databases.load('erased', upload(fileWith(-1)));
    await db.databases.rename('erased', 'other');
    await db.databases.drop('other');
    await db.databases.erase('other');
    await db.databases.restore('erased');
    const rows = (await idsIn(db.database('erased'))).join();
    if (rows !== '1') world.violate('undo', `a database came back with [${rows}] instead of [1]`);
  });
  await world.sleep(UPLOAD_MS);
  const mark = owner.mark();
  await world.sleep(100);
  await demand(setting, 'drop and erase', async ({ db }) => {
    await db.databases.drop('erased');
    await db.databases.erase('erased');
  });
  return mark;
}

/** The last commits of a database that never rests are within any window. */
export async function writeSteadily(setting: Setting): Promise<void> {
  const settings = { historyMs: SHORT_WINDOW_MS };
  await demand(setting, 'create', ({ db }) => db.databases.create('steady', settings));
  let at = 0;
  for (let id = 1; id <= 20; id++) {
    await setting.cluster.world.sleep(500);
    await demand(setting, 'write', async ({ db }) => {
      at = (await appendAndRead(db.database('steady'), id)).index;
    });
  }
  await demand(setting, 'fork in a short window', ({ db }) =>
    db.databases.fork('steady', 'recent', { at: at - 1 }),
  );
}

async function demand(
  { cluster, usable }: Setting,
  what: string,
  run: (running: Running) => Promise<unknown>,
): Promise<void> {
  const machine = usable.find(({ role }) => role !== 'witness');
  const answer = await cluster.ask(
    must(machine, () => 'No machine has data'),
    { client: 'bystander', what, run },
  );
  cluster.world.count(`bystander: ${what} ${answer.kind}`);
  if (answer.kind !== 'done')
    cluster.world.violate('undo', `cannot ${what}: ${JSON.stringify(answer)}`);
}
