import assert from 'node:assert/strict';
import { test } from 'node:test';

import { namesFor, namesInVolume } from '../../../cluster/catalog/file-names.ts';
import { checkName, metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import {
  NO_VOLUME_SETTINGS,
  parseVolumeSettings,
} from '../../../sqlite/request/volume-settings.ts';
import { checkVolumeName, storedPatchOf } from './settings.ts';

test('checkVolumeName() takes only names whose databases can be named', () => {
  for (const name of ['', '.', '..', 'a/b', 'a b', 'a\n', 'quorlite-a', 'a'.repeat(49)])
    assert.throws(() => checkVolumeName(name), { code: 'invalid-request' });
  for (const name of ['a', '0.a_b-C', '-a', '.config', '_data', 'données', '数据'])
    checkVolumeName(name);
  const longest = 'a'.repeat(48);
  checkVolumeName(longest);
  checkName(metadataDatabaseOf(longest));
  for (const name of Iterator.from(namesInVolume(longest, 'some long/path of a.db')).take(2)) {
    checkName(name);
    assert.ok(name.startsWith(`${longest}.`));
  }
});

test('parseVolumeSettings() returns only what was given, in one form', () => {
  assert.deepEqual(parseVolumeSettings({ exclude: ['./cache/', '**/tmp/'], maxBytes: 0 }), {
    exclude: ['cache', '**/tmp/*'],
    maxBytes: null,
  });
});

test('parseVolumeSettings() refuses wrong values, and a path to read', () => {
  const patterns = ['/data/cache', '../a', '.', '**/*', 1].map((one) => ({ exclude: [one] }));
  for (const given of [...patterns, { owner: 'root' }, { maxBytes: 10 }, { from: 'data' }])
    assert.throws(() => parseVolumeSettings(given), { code: 'invalid-request' });
});

test('a SQLite file finds a name even if its path begins like the database of a volume', () => {
  for (const names of [
    namesInVolume('quorlite-volume-a', 'app.db'),
    namesFor('quorlite/volume/main.db'),
    namesFor('quorlite/volume.db'),
  ]) {
    const [third] = Iterator.from(names).drop(2);
    assert.match(String(third), /^_quorlite-volume-/);
  }
});

test('parseVolumeSettings() takes absolute paths only in acceptLocal', () => {
  assert.deepEqual(parseVolumeSettings({ cache: null, acceptLocal: ['/a//b/', './logs'] }), {
    cache: [],
    acceptLocal: ['/a/b', 'logs'],
  });
  for (const bad of [{ cache: ['/a'] }, { cache: ['**'] }, { acceptLocal: [''] }, { cache: 'a' }])
    assert.throws(() => parseVolumeSettings(bad), { code: 'invalid-request' });
});

test('storedPatchOf() moves a pattern to the list for which it is given', () => {
  const former = { ...NO_VOLUME_SETTINGS, exclude: ['a'], cache: ['b'] };
  assert.deepEqual(storedPatchOf(former, {}), {});
  assert.deepEqual(storedPatchOf(former, { exclude: ['b'] }), {
    attached: { exclude: ['b'], cache: [] },
  });
  assert.deepEqual(storedPatchOf(former, { cache: ['a'] }), {
    attached: { exclude: ['a'], cache: ['a'] },
  });
});
