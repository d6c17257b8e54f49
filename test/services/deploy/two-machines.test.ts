// Tier: service
// Alone: with the default timeouts, no write may fail while the cluster grows.

import assert from 'node:assert/strict';

import { fleetTest, hostOf, POCKETBASE } from './fleet.ts';

const WITH_WITNESS = `${hostOf(2)} --witness ${hostOf(3)} --executable /usr/bin/quorlite`;

fleetTest(
  import.meta.filename,
  'one machine grows to two and a witness under load',
  async (fleet) => {
    for (const machine of [1, 2]) await fleet.provide(machine);
    await fleet.provide(3, 'witness');
    await fleet.type('desk', 'dpkg -i quorlite.deb');
    await fleet.type('desk', `quorlite init ${hostOf(1)} ${POCKETBASE}`);
    await fleet.install(1, 'n1');
    await fleet.checkNotes(1);
    const failures = await fleet.underLoad([1, 2], async () => {
      await fleet.type('desk', `quorlite init --add ${WITH_WITNESS}`);
      for (const machine of [1, 2, 3]) await fleet.install(machine, `update-1/n${machine}`);
      await fleet.machine(1).until('quorlite doctor cluster');
      for (const machine of [1, 2, 3]) await fleet.type(machine, 'systemctl restart quorlite');
      await fleet.machine(1).until('quorlite app move n1');
    });
    assert.deepEqual(failures, []);
    assert.match(await fleet.type(3, 'quorlite status'), /^n3 +up +witness/m);
    await fleet.type(3, 'quorlite doctor cluster');

    // Requests that the dead machine has taken may fail, but nothing acknowledged is lost.
    await fleet.underLoad([2], async () => {
      await fleet.machine(1).kill();
      await fleet.machine(2).until('quorlite app status | grep -q "serving on n2"');
      await fleet.machine(1).boot();
      await fleet.machine(1).until('quorlite app move n1');
    });
    await fleet.checkNotes(1, 2);

    await fleet.awaitArchive(1);
    await fleet.lose(1, 2, 3);
    for (const machine of [1, 2]) await fleet.provide(machine);
    await fleet.provide(3, 'witness');
    await fleet.type('desk', `quorlite init --restore ${hostOf(1)} ${WITH_WITNESS}`);
    for (const machine of [3, 1, 2]) await fleet.install(machine, `update-2/n${machine + 3}`);
    await fleet.checkNotes(1, 2);
    await fleet.machine(1).until('quorlite status | grep -E "^n6 +up +witness"');
  },
);
