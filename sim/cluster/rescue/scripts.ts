/** A rescue destroys nothing, a reader keeps only what it reads, and lists offer what works. */

import { must } from '../../../src/base/pure/assert.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import { MODE } from '../../../src/volume/core/inode.ts';
import { PIECE_BYTES } from '../../../src/volume/core/protocol.ts';
import { emptyRoot } from '../../../src/volume/service/manage/creation.ts';
import type { SourceEntry } from '../../../src/volume/tables/local-folder.ts';
import { insertOf } from '../../volume/sqlite-program.ts';
import { blobFilesOf } from '../blobs/model.ts';
import { type Program, unlink, upload, UPLOAD_BYTES } from '../blobs/programs.ts';
import { collect } from '../volume/restores.ts';
import {
  AMPLE_BYTES,
  NEARLY_NO_ROOM_BYTES,
  NO_UNDO_BYTES,
  PHOTOS,
  type RescueScene,
  SETTLE_MS,
  SHOP,
  SPARE_BYTES,
} from './scene.ts';

/** A disk fills while an upload stalls. Without the upload, it would have room for its history. */
export async function fillMidway(scene: RescueScene): Promise<void> {
  const { cluster, draw, world } = scene;
  const at = await scene.losePhotos();
  const asked = draw.pick(cluster.members);
  const countBlobs = (): string => cluster.members.map((one) => blobFilesOf(one).size).join();
  const before = countBlobs();
  const size = { blobBytes: 148 * PIECE_BYTES, pageBytes: 0 };
  const request = { volume: 'new', settings: {}, source: stallingFolder(), size };
  const creating = scene.ask('upload', ({ management }) => management.create(request), asked);
  await world.sleep(SETTLE_MS);
  // A node that restarts forgets its claims.
  await scene.inject(draw.pick(['kill', 'power']), scene.otherThan(asked), 1000);
  await scene.pause(SETTLE_MS);
  using _slowDrop = scene.delayHeaders('quorlite-volume-new', 4000);
  scene.leaveSpare(asked, NEARLY_NO_ROOM_BYTES - SPARE_BYTES);
  const answer = await Promise.race([creating, world.sleep(SETTLE_MS).then(() => null)]);
  scene.expectNoRoom(
    must(answer, () => 'The upload stays on a full disk'),
    [asked],
  );
  // The upload has written little of its size, so the script frees the rest.
  scene.leaveSpare(asked, AMPLE_BYTES);
  await scene.expectPast(asked, at);
  scene.expect(countBlobs() === before, `the nodes have ${countBlobs()} blobs, and had ${before}`);

  // A client of release 0.6 states no size.
  const unsized = { volume: 'old', settings: {}, source: stallingFolder() };
  const uploading = scene.ask('upload', ({ management }) => management.create(unsized), asked);
  await world.sleep(5000);
  scene.leaveSpare(asked, NEARLY_NO_ROOM_BYTES - SPARE_BYTES);
  scene.expectNoRoom(await uploading, [asked]);
}

/** Readers stall while the disk is short of space. */
export async function stallReaders(scene: RescueScene): Promise<void> {
  const { first, world } = scene;
  const at = await scene.losePhotos();
  const request = { volume: SHOP, at, only: [], signal: new AbortController().signal };
  const exporting = scene.ask('export slowly', ({ snapshots }, { clock }) =>
    snapshots.withPast(request, async (pieces) => {
      await sleep(clock, SETTLE_MS);
      await collect(pieces);
    }),
  );
  await scene.pause(3000);
  scene.leaveSpare(first, -SPARE_BYTES);
  await scene.pause(8000);
  scene.leaveSpare(first, AMPLE_BYTES);
  await exporting;
  await scene.expectPast(first, at);

  scene.leaveSpare(first, NEARLY_NO_ROOM_BYTES - 8 * PIECE_BYTES);
  await world.sleep(SETTLE_MS);
  const before = blobFilesOf(first).size;
  await scene.run(upload('read'), upload('unread'));
  const download = scene.ask('download slowly', ({ browser }, { clock }) =>
    browser.withFile({ ...request, at: null, path: 'read' }, async ({ pieces }) => {
      await sleep(clock, 2 * SETTLE_MS);
      scene.expect(
        Buffer.concat(await collect(pieces)).length === UPLOAD_BYTES,
        'the download is short',
      );
    }),
  );
  await scene.pause(500);
  await scene.run(...PHOTOS.map(upload), ...['read', 'unread', ...PHOTOS].map(unlink));
  await world.sleep(SETTLE_MS);
  const kept = blobFilesOf(first).size - before;
  scene.expect(kept === 1, `a download of one blob keeps ${kept}`);
  scene.expect((await download).kind === 'done', 'the download has failed');
}

/** A full disk takes the undo of one SQLite file, and leaves that of its folder. */
export async function listWhatIsLeft(scene: RescueScene): Promise<void> {
  const { first, world } = scene;
  await scene.create(SHOP);
  await scene.run(growDatabase);
  await world.sleep(3 * SETTLE_MS);
  const { id } = await scene.drop(SHOP);
  scene.leaveSpare(first, -SPARE_BYTES * 10);
  await world.sleep(SETTLE_MS);
  const listed = async (): Promise<number> =>
    (await scene.get('list', ({ reports }) => reports.gather())).dropped.length;
  scene.expect((await listed()) === 1, 'a reserved undo is not listed');
  scene.leaveSpare(first, NO_UNDO_BYTES - 1000);
  await world.sleep(SETTLE_MS);
  scene.leaveSpare(first, AMPLE_BYTES);
  scene.expect((await listed()) === 0, 'a drop is listed whose undo is gone');
  const answer = await scene.ask('undrop', ({ management }) =>
    management.undrop({ volume: SHOP, id }),
  );
  scene.expect(answer.kind === 'refused', 'a drop that can be undone is not listed');
  world.count('rescue: undos gone');
}

/** The history of a deleted SQLite file is lost, and the volume's window must begin after it. */
export async function shortenWindow(scene: RescueScene): Promise<void> {
  const { first, world } = scene;
  const windowStart = async (): Promise<string> =>
    String((await scene.get('status', ({ reports }) => reports.gather())).volumes[0]?.historyFrom);
  await scene.create(SHOP);
  await scene.run(growDatabase);
  const at = await scene.moment();
  await scene.run(unlink('a.db'));
  // A holder drops the database in the background.
  await scene.get(
    'hold',
    scene.holding(SHOP, () => world.sleep(5000)),
  );
  await world.sleep(SETTLE_MS);
  scene.expect((await windowStart()) < at, 'a deleted file has shortened the window');
  const { agent, node } = scene.partsOf(first);
  for (const group of agent.catalog.retired.keys()) node.history.giveUp(group, 'a bad sector');
  scene.expect((await scene.exportOf(first, at)).kind === 'refused', 'the moment is still kept');
  scene.expect((await windowStart()) > at, 'the window has a moment that is gone');
}

const growDatabase: Program = (recording) =>
  recording.withSqlite((open) => {
    const connection = open('a.db');
    for (let left = 20; left > 0; left--) connection.exec(insertOf({ rows: 5, bytes: 3000 }));
    connection.close();
  });

async function* stallingFolder(): AsyncGenerator<SourceEntry> {
  const root = await Promise.resolve(emptyRoot(0));
  const attributes = { ...root.attributes, mode: MODE.file | 0o644, size: 3 * PIECE_BYTES };
  const read = async function* (): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(PIECE_BYTES).fill(1);
    yield new Uint8Array(PIECE_BYTES).fill(2);
    await new Promise(() => {});
  };
  yield root;
  yield { ...root, path: 'large', attributes, read };
}
