// Tier: long

// Interrupts the conversion of a data directory at each disk call that changes something.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { type DiskFault, MemoryDisk } from '../../../src/base/disk/memory-disk.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { Sfc32 } from '../../../src/base/pure/prng.ts';
import { SystemClock } from '../../../src/base/system/system.ts';
import { convert, type ConvertOptions } from '../../../src/node/upgrade/convert.ts';
import { replay } from '../../../src/node/upgrade/replay/replay.ts';
import { unpack } from '../pack.ts';
import { keptPath, releaseOf } from '../releases.ts';

const ROOT = fs.mkdtempSync(join(tmpdir(), 'quorlite-upgrade-'));
after(() => fs.rmSync(ROOT, { recursive: true }));
unpack(keptPath(releaseOf('0.1'), 'data/snapshot.br'), ROOT);

/** The directory of a node that needs its snapshot, which takes the most steps. */
const OLD = new MemoryDisk();
for (const name of fs.readdirSync(join(ROOT, 'n3'), { recursive: true }).map(String).sort()) {
  const path = join(ROOT, 'n3', name);
  if (fs.statSync(path).isDirectory()) OLD.makeDirectory(`/data/${name}`);
  else if (name !== 'lock') OLD.replace(`/data/${name}`, fs.readFileSync(path));
}

/** Converts the directory. SQLite cannot use `disk`, so it works on real copies of the files. */
function convertOn(disk: MemoryDisk): Promise<void> {
  const real = join(ROOT, 'replayed.db');
  const replayCopy: ConvertOptions['replay'] = (path, tail) => {
    for (const ending of ['', '-wal']) {
      fs.rmSync(real + ending, { force: true });
      if (disk.exists(path + ending)) fs.writeFileSync(real + ending, disk.readAll(path + ending));
    }
    const replayed = replay(real, tail);
    const file = disk.open(path, 'existing');
    file.write(fs.readFileSync(real), 0);
    file.close();
    return replayed;
  };
  const clock = Object.assign(new SystemClock(), { calendar: () => 0 });
  return convert({ disk, clock, path: '/data', replay: replayCopy, check: async () => {} });
}

function filesOf(disk: MemoryDisk, pattern = /./): Map<string, Uint8Array> {
  const paths = disk.paths().filter((path) => pattern.test(path) && !path.endsWith('.tmp'));
  return new Map(paths.map((path) => [path, disk.readAll(path)]));
}

const random = new Sfc32(1, 2);
const FAULTS: Record<string, readonly [DiskFault, (disk: MemoryDisk) => void]> = {
  'a kill': ['killed', (disk) => disk.kill()],
  'a power failure': ['killed', (disk) => disk.crash(() => random.uint32() % 2 === 0)],
  'a full disk': ['disk-full', () => {}],
};

for (const [name, [fault, afterwards]] of Object.entries(FAULTS)) {
  test(`convert() gives the same files after ${name} at any disk call`, async () => {
    const whole = OLD.fork();
    await convertOn(whole);
    for (const [path, bytes] of filesOf(OLD)) {
      assert.deepEqual(whole.readAll(path.replace('/data', '/data/release-0.1')), bytes);
    }
    for (let failing = 0; failing < whole.calls; failing++) {
      const disk = OLD.fork();
      disk.fault = ({ number, operation }) => {
        const needsSpace = operation === 'write' || operation === 'open';
        return number >= failing && (fault === 'killed' || needsSpace) ? fault : null;
      };
      const error = await convertOn(disk).then(
        () => null,
        (reason: unknown) => reason,
      );
      if (error !== null || fault === 'killed')
        assert.ok(error instanceof QuorliteError, `${failing}`);
      afterwards(disk);
      disk.fault = null;
      // As long as release 0.1 would open the directory, all its files are in place.
      if (/"formatVersion": 1/.test(Buffer.from(disk.readAll('/data/quorlite.json')).toString())) {
        assert.deepEqual(filesOf(disk, /^\/data\/(?!upgrade)/), filesOf(OLD));
      }
      await convertOn(disk);
      disk.crash(() => true);
      assert.deepEqual(filesOf(disk), filesOf(whole), `after call ${failing}`);
    }
  });
}

test('convert() changes nothing if the disk has too little space', async () => {
  const disk = OLD.fork();
  disk.capacityBytes = 10_000_000;
  await assert.rejects(convertOn(disk), { code: 'disk-full', message: /65 MiB of free disk/ });
  assert.deepEqual(filesOf(disk), filesOf(OLD));
});
