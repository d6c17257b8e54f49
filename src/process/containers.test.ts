import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isGivenVolume } from './containers.ts';
import { DISK, MACHINE, MARK, VOLUME } from './fake-proc.suite.ts';
import { COVER_SOURCE } from './mount-sources.ts';
import { containerKeyOf, parseMountTable } from './mount-table.ts';

const COVER = `- tmpfs ${COVER_SOURCE} ro`;
const PARENT = `11 10 8:1 /srv /in ro ${DISK}`;

/** The machine has the volume at /srv/data, and on another disk at /mnt/disk/second. */
const SECOND = [`3 1 8:2 / /mnt/disk rw ${DISK}`, `4 3 0:50 / /mnt/disk/second rw ${VOLUME}`];

const GIVEN = {
  'a read-only bind': [`11 10 0:50 / /data ro ${VOLUME}`],
  'a bind of one file': [`11 10 0:50 /app.db /app.db ro ${VOLUME}`],
  'a bind in a tmpfs': ['11 10 0:70 / /run rw - tmpfs x rw', `12 11 0:50 / /run/a ro ${VOLUME}`],
  'a bind in another bind': [`11 10 8:1 /www /in rw ${DISK}`, `12 11 0:50 / /in/data ro ${VOLUME}`],
  'a bind on top of a parent folder': [
    PARENT,
    `12 11 0:50 / /in/data rw ${VOLUME}`,
    `13 12 0:50 / /in/data ro ${VOLUME}`,
  ],
};

const SPARED = {
  'a parent folder': [PARENT, `12 11 0:50 / /in/data ro ${VOLUME}`],
  'the parent of a second folder': [
    `11 10 8:2 / /in ro ${DISK}`,
    `12 11 0:50 / /in/second rw ${VOLUME}`,
  ],
  'the parent of a folder that the machine has unmounted': [
    PARENT,
    `12 11 0:51 / /in/former ro ${COVER}`,
    `13 12 0:50 / /in/former rw ${VOLUME}`,
  ],
  "the machine's root": [`11 10 8:1 / /host ro ${DISK}`, `12 11 0:50 / /host/any ro ${VOLUME}`],
};

function isGiven(
  binds: readonly string[],
  machine: readonly string[],
  hasWritten = false,
): boolean {
  const mounts = parseMountTable(['10 9 0:60 / / rw - overlay overlay rw', ...binds].join('\n'));
  return isGivenVolume(
    { mounts, hasOwnPids: true },
    {
      mark: MARK,
      paths: ['/srv/data'],
      machine: parseMountTable(machine.join('\n')),
      writers: new Set(hasWritten ? [String(containerKeyOf(mounts))] : []),
    },
  );
}

for (const [name, binds] of Object.entries(GIVEN))
  test(`isGivenVolume() finds a reader with ${name}`, () => {
    assert.equal(isGiven(binds, [...MACHINE, ...SECOND]), true);
  });

for (const [name, binds] of Object.entries(SPARED))
  test(`isGivenVolume() spares a reader with ${name}`, () => {
    assert.equal(isGiven(binds, [...MACHINE, ...SECOND]), false);
  });

test('isGivenVolume() spares a reader of the parent folder after an umount of the volume', () => {
  assert.equal(isGiven(SPARED['a parent folder'], MACHINE.slice(0, 1)), false);
});

// kubelet writes when it makes a `subPath`. The machine's table may be older than such a bind.
for (const point of [
  'pods/a/volumes/kubernetes.io~csi/pv/mount',
  'pods/a/volume-subpaths/pv/app/0',
  'plugins/csi.quorlite/quorlite-csi-mounts/shop.0',
])
  test(`isGivenVolume() spares kubelet in a container, which sees ${point}`, () => {
    const binds = [`11 10 8:1 /kubelet /k rw ${DISK}`, `12 11 0:50 / /k/${point} rw ${VOLUME}`];
    assert.equal(isGiven(binds, MACHINE, true), false);
    assert.equal(isGiven([...binds, `13 10 0:50 / /data rw ${VOLUME}`], MACHINE), true);
  });
