import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { encodeStateFile } from '../../base/disk/state-file.ts';
import { finished } from '../../base/disk/task.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { type AnchoredRow, PinnedFiles, type PinNote } from './files.ts';

const ROW: AnchoredRow = {
  id: 5,
  name: 'a',
  lineage: 2,
  begins: 7,
  settings: '{"volume":"v"}',
  jumps: [[8, 20]],
  anchor: 5,
};
const NOTE: PinNote = { kind: 'state', group: 5, index: 21, positions: { x: 3, y: null } };

/** Later releases must read these. */
const GOLDEN = {
  '5.json':
    '{"format":1,"sum":42864292,"state":{"id":5,"name":"a","lineage":2,"begins":7,' +
    '"settings":"{\\"volume\\":\\"v\\"}","jumps":[[8,20]],"anchor":5}}\n',
  '2.note':
    '{"format":1,"sum":578476097,' +
    '"state":{"kind":"state","group":5,"index":21,"positions":{"x":3,"y":null}}}\n',
  '3.note': '{"format":1,"sum":3110423088,"state":{"kind":"given up"}}\n',
};

const CHECKPOINT = { 'main.db': 'pages', 'main.state': 'state' };

test('PinnedFiles writes the golden bytes of a row and of notes, durably', async () => {
  const disk = diskWith('/data', {});
  const files = open(disk);
  await finished(files.saveLog(ROW, []));
  await finished(files.saveNote(2, NOTE));
  await finished(files.saveNote(3, { kind: 'given up' }));
  disk.crash(() => true);
  assert.deepEqual(textsIn(disk), { ...GOLDEN, '5.log': '' });
});

test('PinnedFiles reads the golden bytes of a row and of notes', () => {
  const { rows, notes } = open(diskWith('/data/pinned', GOLDEN));
  assert.deepEqual([...rows], [[5, ROW]]);
  assert.deepEqual(
    [...notes],
    [
      [2, NOTE],
      [3, { kind: 'given up' }],
    ],
  );
});

test('PinnedFiles writes nothing until it has something to keep', () => {
  const disk = diskWith('/data', {});
  open(disk);
  assert.deepEqual(disk.list('/data'), []);
});

test('PinnedFiles deletes the files without a row, without an anchor, or with damage', () => {
  const disk = diskWith('/data/pinned', {
    ...GOLDEN,
    '4.note': '{"format":1,"ki',
    '6.db': 'no row',
    '7.json': decodeText(encodeStateFile(1, { ...ROW, id: 7, anchor: 6 })),
    '7.db': 'no anchor',
    '8.json': '',
    '8.db': 'a damaged row',
    '9.json.tmp': '{',
  });
  assert.deepEqual([...open(disk).rows.keys()], [5]);
  assert.deepEqual(textsIn(disk), GOLDEN);
});

test('PinnedFiles takes no row or note in which a single byte has changed', () => {
  for (const [name, text] of Object.entries(GOLDEN))
    for (let at = 0; at < text.length; at++) {
      const flipped = String.fromCharCode(text.charCodeAt(at) ^ 1);
      const damaged = text.slice(0, at) + flipped + text.slice(at + 1);
      const { rows, notes } = open(diskWith('/data/pinned', { [name]: damaged }));
      assert.deepEqual([...rows, ...notes], [], damaged);
    }
});

test('PinnedFiles deletes the copy that a crash has interrupted', () => {
  const disk = diskWith('/data/pinned', { ...GOLDEN, '5.db.tmp': 'half of a large file' });
  open(disk);
  assert.deepEqual(textsIn(disk), GOLDEN);
});

for (const how of ['link', 'copy'] as const)
  test(`saveBase() completes a state with a ${how}, which outlasts the group`, async () => {
    const disk = diskWith('/data/5', CHECKPOINT);
    await finished(open(disk).saveLog(ROW, []));
    const files = open(disk);
    assert.deepEqual([files.awaitsBase(5), files.isComplete(5)], [true, false]);
    await finished(files.saveBase(5, '/data/5', how));
    for (const name of Object.keys(CHECKPOINT)) disk.remove(`/data/5/${name}`);
    disk.syncDirectory('/data/5');
    disk.crash(() => true);
    for (const one of [files, open(disk)])
      assert.deepEqual([one.awaitsBase(5), one.isComplete(5)], [false, true]);
    const kept = { '5.json': GOLDEN['5.json'], '5.log': '', '5.db': 'pages', '5.state': 'state' };
    assert.deepEqual(textsIn(disk), kept);
  });

test('saveBase() leaves no part of a copy that does not fit', async () => {
  const disk = diskWith('/data/5', CHECKPOINT);
  const files = open(disk);
  await finished(files.saveLog(ROW, []));
  disk.capacityBytes = 1_000_000;
  await assert.rejects(finished(files.saveBase(5, '/data/5', 'copy')), { code: 'disk-full' });
  assert.equal(files.isComplete(5), false);
  assert.deepEqual(disk.list('/data/pinned'), ['5.json', '5.log']);
});

test('release() frees all groups of an anchor or none, wherever the power fails', async () => {
  const full = diskWith('/data/5', CHECKPOINT);
  const files = open(full);
  for (const row of [ROW, { ...ROW, id: 6 }, { ...ROW, id: 7, anchor: 7 }]) {
    await finished(files.saveLog(row, []));
    await finished(files.saveBase(row.id, '/data/5', 'copy'));
  }
  const outcomes = new Set<string>();
  for (let calls = 0, isDone = false; !isDone; calls++)
    for (const isLost of [false, true]) {
      const disk = full.fork();
      const releasing = open(disk).release(5);
      const last = disk.calls + calls;
      disk.fault = ({ number }) => (number >= last ? 'killed' : null);
      isDone = await finished(releasing).then(
        () => true,
        () => false,
      );
      disk.fault = null;
      disk.crash(() => isLost);
      const reopened = open(disk);
      const complete = [5, 6, 7].filter((group) => reopened.isComplete(group));
      assert.equal(disk.list('/data/pinned').length, 4 * complete.length);
      outcomes.add(complete.join());
    }
  assert.deepEqual([...outcomes], ['5,6,7', '7']);
});

test('removeNote() removes only that note, durably', async () => {
  const disk = diskWith('/data/pinned', GOLDEN);
  await finished(open(disk).removeNote(2));
  disk.crash(() => true);
  assert.deepEqual(disk.list('/data/pinned'), ['3.note', '5.json']);
});

function open(disk: MemoryDisk): PinnedFiles {
  return new PinnedFiles({ disk, clock: SYSTEM_CLOCK, dataPath: '/data' });
}

function diskWith(directory: string, texts: Readonly<Record<string, string>>): MemoryDisk {
  const disk = new MemoryDisk();
  disk.makeDirectory(directory);
  for (const [name, text] of Object.entries(texts)) {
    const file = disk.open(`${directory}/${name}`, 'create');
    file.write(encodeText(text), 0);
    file.sync();
    file.close();
  }
  disk.syncDirectory(directory);
  return disk;
}

function textsIn(disk: MemoryDisk): Record<string, string> {
  const textOf = (name: string): string => decodeText(disk.readAll(`/data/pinned/${name}`));
  return Object.fromEntries(disk.list('/data/pinned').map((name) => [name, textOf(name)]));
}
