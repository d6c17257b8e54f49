/** Full disks under a volume. A call returns or gets `ENOSPC`, and deleting makes room. */

import { inspect } from 'node:util';

import { LEFT_BYTES } from '../../../src/base/disk/account.ts';
import { FREE_BYTES, NEARLY_FULL_BYTES } from '../../../src/base/disk/free-space.ts';
import { BlobWriter } from '../../../src/volume/tables/blob-writer.ts';
import { insertOf } from '../../volume/sqlite-program.ts';
import { intercept } from '../intercept.ts';
import { DATA, type Machine, type Running } from '../machine.ts';
import { VOLUME } from '../volume/folders.ts';
import { blobFilesOf } from './model.ts';
import { append, type Program, resize, unlink, upload, UPLOAD_BYTES } from './programs.ts';
import { type BlobScene, FOLDER } from './scene.ts';
import { missUploads } from './scripts.ts';

const MIB = 1_048_576;

/** A node with this much free space takes entries, but no blobs. */
export const NO_BLOBS_BYTES: number = LEFT_BYTES.copy - MIB;

/** Long enough for all nodes to measure their disks, and for history to give way. */
const SETTLE_MS = 12_000;

/** The followers fill, then all nodes, and then only the active one. */
export async function fillInTurn(scene: BlobScene): Promise<void> {
  const active = await scene.active();
  const others = scene.cluster.members.filter((one) => one !== active);
  await scene.run(upload('one'), upload('two'));
  await leaveFree(scene, others.slice(1), NO_BLOBS_BYTES);
  await expectTaken(scene, upload('three'));
  await leaveFree(scene, others, Infinity);
  await leaveFree(scene, others, NO_BLOBS_BYTES);
  await expectTaken(scene, unlink('two'));
  await expectRefused(scene, append('one', UPLOAD_BYTES));

  const tenureOf = (): number => scene.partsOf(active).agent.catalog.active.term;
  const tenure = tenureOf();
  await leaveFree(scene, scene.cluster.members, FREE_BYTES.growth);
  await scene.world.sleep(SETTLE_MS);
  if (tenureOf() !== tenure)
    scene.world.violate('volume', 'the application moved between full nodes');
  await leaveFree(scene, others, Infinity);
  await scene.expect(async () => ((await scene.active()) === active ? 'it has not moved' : null));
  await expectTaken(scene, upload('four'));
}

/** Calls that lengthen no file meet a full disk. */
export async function writeInPlace(scene: BlobScene): Promise<void> {
  await scene.run(resize('sparse', UPLOAD_BYTES), upload('one'));
  await leaveFree(scene, scene.holders, NO_BLOBS_BYTES);
  await expectRefused(scene, overwrite('sparse'));
  await leaveFree(scene, scene.holders, MIB);
  await expectTaken(scene, unlink('one'));
  await expectRefused(scene, resize('sparse', 2 * UPLOAD_BYTES));
  await leaveFree(scene, scene.holders, MIB);
  await expectRefused(scene, insert(1));
  await scene.run(insert(40), (recording) => {
    recording.write(recording.open('a.db-journal.new'), 0, Uint8Array.of(1));
  });
  await leaveFree(scene, scene.holders, NO_BLOBS_BYTES);
  await expectRefused(scene, (recording) => {
    recording.add({ kind: 'rename', path: 'a.db-journal.new', to: 'a.db-journal' });
    recording.promise();
  });
  await scene.reread();
}

/** Each kind of file is deleted, and an upload follows at once. */
export async function deleteForRoom(scene: BlobScene): Promise<void> {
  const small = Array.from({ length: 12 }, (_, at) => `small-${at}`);
  await scene.run(...small.map((path) => append(path, 120_000)));
  await scene.run(insert(100));
  await scene.compact();
  await scene.run(upload('one'), upload('two'), unlink('a.db'));
  await scene.world.sleep(SETTLE_MS);
  await leaveFree(scene, scene.holders, NEARLY_FULL_BYTES + 4 * MIB);
  for (const [at, paths] of [[], ['one', 'two'], small].entries()) {
    await leaveFree(scene, scene.holders, FREE_BYTES.growth);
    await expectTaken(scene, ...paths.map(unlink), upload(`new-${at}`));
  }
  await scene.reread();
}

/** Rows are deleted where SQLite may add none, and files and a database on disks that are full. */
export async function deleteWhenFull(scene: BlobScene): Promise<void> {
  const { first, holders } = scene;
  await scene.run(insert(20), upload('one'));
  await scene.insist(first, 'create shop', ({ db }) => db.databases.create('shop'));
  const execute = (sql: string) => (running: Running) => running.db.database('shop').execute(sql);
  await scene.insist(first, 'fill shop', execute('CREATE TABLE IF NOT EXISTS t AS SELECT 1 AS a'));
  const large = `CREATE TABLE IF NOT EXISTS large AS WITH n(i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2400) SELECT zeroblob(900) FROM n`;
  await scene.insist(first, 'enlarge shop', execute(large));
  await leaveFree(scene, holders, FREE_BYTES.growth - MIB);
  await expectTaken(scene, runSql('DELETE FROM t WHERE rowid % 2 = 0'));

  await leaveFree(scene, holders, 2 * MIB);
  await expectTaken(scene, unlink('one'));
  await scene.inject('power', await scene.passive(), 2000);
  await scene.world.sleep(SETTLE_MS);
  await scene.insist(first, 'delete rows', execute('DELETE FROM t'));
  const scattered = await first.ask(execute('DELETE FROM large WHERE rowid % 4 = 0'));
  if (scattered.kind !== 'error' || !String(scattered.error).includes('fewer rows at a time'))
    scene.world.violate('answers', `a change beyond the limit has ended as ${inspect(scattered)}`);
  const code = 'disk-full';
  await scene.expectRefusal(first, {
    what: 'insert',
    run: execute('INSERT INTO t SELECT 2'),
    code,
  });
  await scene.expectRefusal(first, {
    what: 'create',
    run: ({ db }) => db.databases.create('b'),
    code,
  });
  await scene.expectRefusal(first, {
    what: 'insert after a deletion',
    run: ({ db }) =>
      db.database('shop').transaction(async (open) => {
        await open.execute('DELETE FROM t');
        await open.execute('INSERT INTO t SELECT 2');
      }),
    code: 'transaction-ended',
  });
  await scene.insist(first, 'drop shop', ({ node }) => node.databases.drop('shop', 10_000));
  await leaveFree(scene, holders, Infinity);
  await scene.reread();
}

/** A leader that is short of space keeps no deleted files for a node that fetches a snapshot. */
export async function churnDuringSnapshot(scene: BlobScene): Promise<void> {
  const absent = await missUploads(scene, 30);
  const active = await scene.active();
  await leaveFree(scene, [active], FREE_BYTES.history - 8 * MIB);
  const before = blobFilesOf(active).size;
  absent.start();
  await scene.pause(2500);
  await scene.run(upload('passing'), upload('passing'), unlink('passing'));
  await scene.pause(8000);
  const kept = blobFilesOf(active).size - before;
  if (kept > 0)
    scene.world.violate('blobs', `a snapshot keeps ${kept} blobs that it does not name`);
  await scene.catchUp(absent);
  await scene.expectKept();
}

/** Files in blocks move to blobs and the database shrinks, beside programs and crashes. */
export async function compactOldFiles(scene: BlobScene): Promise<void> {
  const { world, draw } = scene;
  {
    using _old = intercept(BlobWriter.prototype, 'plan', () => () => ({
      inBlobs: new Set(),
      pieces: [],
      extents: [],
    }));
    await scene.run(upload('one'), upload('two'), upload('holed'));
    await scene.run(resize('holed', 2 * UPLOAD_BYTES), append('holed', UPLOAD_BYTES));
  }
  const timeMs = await scene.moment();
  const advance = (machine: Machine) =>
    machine.ask(async ({ node }) =>
      (await node.application.share()).volumes.compactions.advance(VOLUME),
    );
  const active = await scene.active();
  const passive = await scene.passive();
  await Promise.all([
    advance(passive),
    world.sleep(draw.below(30)).then(() => scene.run(append('one', 5000), resize('two', 135_000))),
    world
      .sleep(draw.below(150))
      .then(() => scene.inject(draw.pick(['kill', 'power']), active, 2000)),
  ]);
  await scene.expect(async () => {
    const outcome = await advance(await scene.passive());
    const isSmall = outcome.kind === 'done' && outcome.value.databaseBytes < UPLOAD_BYTES;
    return isSmall ? null : `the compaction has ended with ${JSON.stringify(outcome)}`;
  });
  await scene.insist(await scene.active(), 'look for the hole', async ({ db }) => {
    const sql = `SELECT ino FROM extent GROUP BY ino
      HAVING sum(stop - start) > 2.5 * ${UPLOAD_BYTES}`;
    if ((await db.database(FOLDER).query(sql)).length > 0)
      world.violate('volume', 'a hole has become data');
  });
  await scene.reread();
  await scene.expectExport(await scene.active(), { timeMs, waitMs: 0 });
}

/** Another program takes or frees disk space. */
export async function leaveFree(
  { world }: Pick<BlobScene, 'world'>,
  machines: readonly Machine[],
  bytes: number,
): Promise<void> {
  const counts = (path: string): boolean => !path.startsWith(`${DATA}/journal/`);
  world.space.wasShort = true;
  for (const { disk } of machines) {
    disk.capacity = { bytes: 2 ** 40, counts };
    const usedBytes = disk.capacity.bytes - disk.freeBytes;
    disk.capacity = bytes === Infinity ? null : { bytes: usedBytes + bytes, counts };
  }
  await world.sleep(SETTLE_MS);
}

async function expectTaken(scene: BlobScene, ...programs: readonly Program[]): Promise<void> {
  const { world } = scene;
  const { refusals } = world.space;
  await scene.run(...programs);
  if (world.space.refusals > refusals) world.violate('volume', 'a call got ENOSPC despite room');
}

/** The program gets `ENOSPC`, and goes on when all disks have room again. */
async function expectRefused(scene: BlobScene, program: Program): Promise<void> {
  const { space } = scene.world;
  const { refusals } = space;
  const running = scene.run(program);
  await scene.expect(() => (space.refusals > refusals ? null : 'a full disk gives no ENOSPC'));
  await Promise.all([running, leaveFree(scene, scene.cluster.members, Infinity)]);
}

function overwrite(path: string): Program {
  return (recording) => {
    const handle = recording.open(path);
    recording.write(handle, 0, new Uint8Array(UPLOAD_BYTES).fill(1));
    recording.add({ kind: 'close', handle });
  };
}

function insert(rows: number): Program {
  return runSql(insertOf({ rows, bytes: 3000 }));
}

function runSql(sql: string): Program {
  return (recording) =>
    recording.withSqlite((open) => {
      const connection = open('a.db');
      connection.exec(sql);
      connection.close();
    });
}
