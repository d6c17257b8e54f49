// Tier: long

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'python3 --version');

/** One call of `getdents` gives 1,022 of these names. The others then fill two pages exactly. */
const READERS = `
import itertools, os
for number in range(1276): os.mknod("%08d" % number)
os.listdir()
reader = os.scandir()
for entry in list(itertools.islice(reader, 1022)): os.unlink(entry.name)
print(len(os.listdir()), len(list(reader)))`;

test('a reader that deletes files misses none, although another one lists in between', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, VOLUME, IDLE);
  const folder = machines.path(await nextStart(machines), 'data');
  assert.equal(await sh(folder, `python3 -c '${READERS}'`), '254 254');
});
