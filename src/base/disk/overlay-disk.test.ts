import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { must } from '../pure/assert.ts';
import { QuorliteError } from '../pure/errors.ts';
import { below, type Random, Sfc32 } from '../pure/prng.ts';
import { SYSTEM_CLOCK } from '../system/system.ts';
import { removeFlatFolder } from './copy-file.ts';
import type { Disk, DiskFile } from './disk.ts';
import { NodeDisk } from './node-disk.ts';
import { OverlayDisk } from './overlay-disk.ts';

const BLOCK_BYTES = 65_536;
const NAMES = ['a', 'b', 'c', 'old/a', 'old/b', 'new/a'];
const DISK = new NodeDisk();

/** A folder on a disk, and the files that are open in it. */
interface View {
  readonly disk: Disk;
  readonly root: string;
  readonly files: DiskFile[];
}

type Step = (view: View) => unknown;

for (const seed of [1, 2, 3, 4, 5, 6])
  test(`OverlayDisk acts like a real disk, and changes no file, with the seed ${seed}`, () => {
    using folder = mkdtempDisposableSync(`${tmpdir()}/quorlite-overlay-`);
    using overlay = new OverlayDisk(DISK, SYSTEM_CLOCK, `${folder.path}/scratch`);
    const real = filledView(DISK, `${folder.path}/real`);
    const shown = filledView(overlay, `${folder.path}/base`);
    const before = contentOf({ ...shown, disk: DISK });
    const random = new Sfc32(seed, 0);
    for (let count = 0; count < 300; count++) {
      const step = drawStep(random);
      assert.deepEqual(
        outcomeOf(step, shown),
        outcomeOf(step, real),
        `Step ${count}: ${String(step)}`,
      );
    }
    for (const file of [...real.files, ...shown.files]) file.close();
    assert.deepEqual(contentOf(shown), contentOf(real));
    assert.deepEqual(contentOf({ ...shown, disk: DISK }), before);
  });

test('OverlayDisk keeps many changes in a temporary file, and deletes that in the end', () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quorlite-overlay-`);
  const blocks = Array.from({ length: 600 }, (_, number) => number);
  {
    using overlay = new OverlayDisk(DISK, SYSTEM_CLOCK, `${folder.path}/scratch`);
    const file = overlay.open(`${folder.path}/large`, 'create');
    for (const number of blocks) file.write(Uint8Array.of(number, 0), number * BLOCK_BYTES);
    assert.match(DISK.list(folder.path).join(), /^scratch/);
    for (const number of blocks) file.write(Uint8Array.of(7), number * BLOCK_BYTES + 1);
    for (const number of blocks)
      assert.deepEqual([...readAt(file, number * BLOCK_BYTES, 2)], [number % 256, 7]);
    file.close();
  }
  assert.deepEqual(DISK.list(folder.path), []);
});

function filledView(disk: Disk, root: string): View {
  DISK.makeDirectory(`${root}/old`);
  for (const [name, length] of Object.entries({ a: 150_000, b: 0, 'old/a': BLOCK_BYTES })) {
    const file = DISK.open(`${root}/${name}`, 'create');
    file.write(Buffer.alloc(length, `${name} from before`), 0);
    file.close();
  }
  return { disk, root, files: [] };
}

function drawStep(random: Random): Step {
  const pick = <T>(list: readonly T[]): T =>
    must(list[below(random, list.length)], () => 'No item');
  const name = pick(NAMES);
  const other = pick(NAMES);
  const handle = below(random, 100);
  const position = Math.max(0, below(random, 4) * BLOCK_BYTES + pick([-1, 0, 1, 30_000]));
  const bytes = Buffer.alloc(pick([0, 1, 2, 5000, BLOCK_BYTES, 140_000]), `${random.uint32()}`);
  const fileOf = ({ files }: View): DiskFile | undefined => files[handle % files.length];
  const write: Step = (view) => fileOf(view)?.write(bytes, position);
  const read: Step = (view) => {
    const file = fileOf(view);
    return file && [file.size(), readAt(file, position, bytes.length)];
  };
  return pick<Step>([
    write,
    write,
    read,
    read,
    ({ disk, root, files }) => files.push(disk.open(`${root}/${name}`, 'create')),
    ({ disk, root, files }) => files.push(disk.open(`${root}/${name}`, 'existing')),
    ({ files }) => files.splice(handle % files.length, 1)[0]?.close(),
    ({ disk, root }) => disk.rename(`${root}/${name}`, `${root}/${other}`),
    ({ disk, root }) => disk.link?.(`${root}/${name}`, `${root}/${other}`),
    ({ disk, root }) => disk.remove(`${root}/${name}`),
    ({ disk, root }) => disk.makeDirectory(`${root}/${handle < 50 ? 'old' : 'new'}`),
    ({ disk, root }) => removeFlatFolder(disk, `${root}/${handle < 50 ? 'old' : 'new'}`),
    ({ disk, root }) => disk.list(`${root}/${handle < 50 ? 'old' : 'new'}`),
    ({ disk, root }) => [disk.list(root), disk.exists(`${root}/${name}`)],
  ]);
}

function outcomeOf(step: Step, view: View): unknown {
  try {
    return step(view);
  } catch (error) {
    if (error instanceof QuorliteError) return error.code;
    throw error;
  }
}

function readAt(file: DiskFile, position: number, length: number): Buffer {
  const into = Buffer.alloc(length, 0xff);
  return into.subarray(0, file.read(into, position));
}

function contentOf({ disk, root }: View): unknown {
  const present = NAMES.filter((name) => disk.exists(`${root}/${name}`));
  return [
    disk.list(root),
    present.map((name) => [name, Buffer.from(disk.readAll(`${root}/${name}`))]),
  ];
}
