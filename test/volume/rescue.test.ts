// Tier: long
// Guards data: a copy could push out the history.

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { says } from './commands.ts';
import { processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename, 'sqlite3 -version');

const REFUSAL = /^1: .*needs \d+ MiB on node m0, which has room for \d+ MiB/;

/** Starts a node on a disk of its own, and mounts the volume `v` at `mount`. */
async function start(machines: Machines, mebibytes: number): Promise<string> {
  const home = machines.path(0);
  await sh(
    home,
    `mkdir quorlite-data; mount -t tmpfs -o size=${mebibytes}m,mode=700 x quorlite-data`,
  );
  machines.start(0, [], null);
  await createVolumes(machines, ['v']);
  await says(machines, 'volume mount v mount');
  return home;
}

test('copies that do not fit are refused, and the history and the undo stay', async () => {
  await using machines = await Machines.make(1);
  const home = await start(machines, 520);
  await sh(home, 'mkdir from; head -c 190M /dev/urandom | split -b 19M - from/; cp from/* mount');
  const time = await sh(home, 'sync mount/*; sleep 0.1; date -u +%FT%T.%3NZ; sleep 0.1');
  await sh(home, 'rm mount/*');
  await says(machines, 'volume unmount mount');

  await says(machines, `volume fork v try --at ${time}`, REFUSAL);
  await sh(home, 'head -c 80M /dev/urandom > from/more');
  await says(machines, 'volume create other --from from', REFUSAL);
  await sh(home, 'rm from/more');
  await says(machines, `volume restore --volume v --at ${time}`);
  await says(machines, 'volume drop v');
  await sh(home, 'fallocate -l 64M quorlite-data/filler');
  await says(machines, 'volume undrop v --as old', REFUSAL);
  await says(machines, 'volume undrop v');
  await says(machines, 'volume export back --volume v');
  await sh(home, 'diff -r from back');
});

test('a disk at the mark of its history takes a compaction and a fork that fit', async () => {
  await using machines = await Machines.make(1);
  const home = await start(machines, 600);
  await sh(
    home,
    `head -c 140M /dev/urandom > live; cp live mount; head -c 60M live > mount/old
    head -c 4M live | split -b 16k - mount/old-; sync mount/*; rm mount/old*`,
  );
  await says(machines, 'volume unmount mount');
  const free = Number(await sh(home, 'df -m --output=avail quorlite-data | tail -1'));
  await sh(home, `fallocate -l ${free - 259}M quorlite-data/filler`);

  await says(machines, 'volume compact --volume v');
  await says(machines, 'volume fork v copy');
  await says(machines, 'volume export back --volume copy');
  await sh(home, 'cmp live back/live');
});

test('a fork gets the space of a file that was deleted a moment before', async () => {
  await using machines = await Machines.make(1);
  const home = await start(machines, 600);
  await sh(home, 'head -c 140M /dev/urandom > mount/live; head -c 60M mount/live > mount/old');
  const free = Number(await sh(home, 'df -m --output=avail quorlite-data | tail -1'));
  await sh(home, `fallocate -l ${free - 261}M quorlite-data/filler`);
  await says(machines, 'volume fork v copy', REFUSAL);
  await sh(home, 'rm mount/old; sync mount');
  await says(machines, 'volume fork v copy');
});

test('a stalled download keeps its own file, and no other', async () => {
  await using machines = await Machines.make(1);
  const home = await start(machines, 290);
  await sh(home, 'head -c 40M /dev/urandom > big; cp big mount; sync mount/big');
  const download = await fetch(`${machines.url(0)}/volumes/v/file?path=big`);
  assert.equal(download.status, 200);
  await sh(
    home,
    `rm mount/big
    for n in $(seq 20); do head -c 10M big > mount/$n || exit $n; sync mount/$n; rm mount/$n; done`,
  );
  assert.equal((await download.bytes()).length, 40 * 1_048_576);
});

test('a fork, an export and a restore name a lost file, and save the others', async () => {
  await using machines = await Machines.make(1);
  const home = await start(machines, 520);
  const write = (name: string): string => `cp content mount/${name}; sync mount/${name}`;
  await sh(home, `head -c 1M /dev/urandom > content; ${write('lost')}`);
  const blob = await sh(home, 'find quorlite-data/blobs -type f -size +1000k');
  await sh(
    home,
    `${write('whole')}; sqlite3 mount/app.db "CREATE TABLE t AS SELECT upper('marker') a"`,
  );
  const time = await sh(home, 'sleep 0.1; date -u +%FT%T.%3NZ; sleep 0.1');
  await sh(home, 'rm mount/lost mount/whole');
  await says(machines, 'volume unmount mount');
  await sh(home, `rm ${blob}`);

  await says(machines, `volume export past --volume v --at ${time}`, /^1: .*lost/s);
  await says(machines, `volume restore --volume v --at ${time}`, /^0: .*"lost" is damaged/s);
  await says(machines, 'volume mount v mount');
  await assert.rejects(sh(home, 'cat mount/lost'), /Input\/output error/);
  await sh(home, 'cmp content past/whole; cmp content mount/whole');
  await says(machines, 'volume unmount mount');

  // The folder's database is larger, and may have the same bytes in a free page.
  const findPages = 'find quorlite-data -name main.db -size -40k | xargs grep -l MARKER';
  machines.programs[0]?.signal('SIGTERM');
  await machines.programs[0]?.ended();
  await sh(home, `sed -i s/MARKER/broken/g $(${findPages})`);
  machines.start(0, [], null);
  await createVolumes(machines, []);
  await says(machines, 'volume fork v copy', /^1: .*lacks 2 .*"app.db".*"lost"/s);
  await says(machines, 'volume export copied --volume copy');
  await says(machines, 'volume export present --volume v', /^1: .*app.db/s);
  assert.equal(
    await sh(home, 'cmp content copied/whole; cmp content present/whole; ls copied'),
    'whole',
  );
});
