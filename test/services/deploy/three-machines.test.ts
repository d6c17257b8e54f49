// Tier: service
// Alone: with the default timeouts, no write may fail during the restarts.

import assert from 'node:assert/strict';
import fs from 'node:fs';

import { type Fleet, fleetTest, hostOf, POCKETBASE } from './fleet.ts';

const ALL = [1, 2, 3];
const HOSTS = ALL.map(hostOf).join(' ');

async function install(fleet: Fleet): Promise<void> {
  for (const machine of ALL) await fleet.provide(machine);
  await fleet.type('desk', 'dpkg -i quorlite.deb');
  await fleet.type('desk', `quorlite init ${HOSTS} ${POCKETBASE}`);
  // Each script returns before the next machine has anything.
  for (const machine of ALL) await fleet.install(machine, `n${machine}`);
  await fleet.checkNotes(...ALL);
  assert(fleet.commands.length <= 8);
}

async function administer(fleet: Fleet): Promise<void> {
  await fleet.machine(2).until('quorlite app move n1');
  assert.equal((await fleet.type(2, 'quorlite status')).match(/^n\d +up/gm)?.length, 3);
  assert.match(await fleet.type(2, 'quorlite volume status'), /pb_data/);
  assert.match(await fleet.type(2, 'quorlite doctor node'), /belongs to node n2/);
  await fleet.type(2, 'quorlite doctor cluster');
  await fleet.type(2, 'quorlite archive verify');
  assert.equal(await fleet.type(1, 'quorlite exec -- id -u'), '707');
  const asApp = (command: string): Promise<string> =>
    fleet.machine(1).sh(`setpriv --reuid 707 --regid 707 --init-groups --reset-env ${command}`);
  assert.match(await asApp('quorlite exec -- ls /srv/pb_data'), /data\.db/);
  await assert.rejects(asApp('quorlite status'), /as root/);
  await assert.rejects(asApp('cat /etc/quorlite/cluster-secret'), /denied/);
}

/** The new executable differs in the name under which it unpacks itself. */
async function upgrade(fleet: Fleet): Promise<void> {
  const unpacked = (): Promise<string> => fleet.machine(1).sh('ls /var/cache/quorlite');
  const name = await unpacked();
  await fleet.desk.sh('cp /usr/bin/quorlite /operator/next');
  const next = fs.readFileSync(fleet.desk.pathOf('/operator/next'));
  next.write(`${name.slice(0, -4)}next`, next.indexOf(name));
  fleet.desk.write('/operator/next', next);
  await fleet.type('desk', 'quorlite init --executable next');
  const failures = await fleet.underLoad(ALL, async () => {
    for (const machine of ALL) await fleet.install(machine, `update-1/n${machine}`);
    // This takes a sweeper and a new mount.
    await fleet.type(1, 'quorlite app restart');
    assert.equal(await unpacked(), name);
    await fleet.type(1, 'systemctl reload quorlite');
    for (const machine of [...ALL, ...ALL]) await fleet.type(machine, 'systemctl restart quorlite');
  });
  assert.deepEqual(failures, []);
  assert.match(await unpacked(), /next/);
  await fleet.checkNotes(...ALL);
}

async function loseTwo(fleet: Fleet): Promise<void> {
  await fleet.lose(1, 2);
  await fleet.type(3, 'quorlite recover --yes');
  await fleet.checkNotes(3);
  const failures = await fleet.underLoad([3], async () => {
    const added = `--add ${hostOf(1)} ${hostOf(2)} --executable /usr/bin/quorlite`;
    await fleet.type('desk', `quorlite init --forget n1,n2 ${added}`);
    for (const machine of [1, 2]) {
      await fleet.provide(machine);
      await fleet.install(machine, `update-2/n${machine + 3}`);
    }
  });
  assert.deepEqual(failures, []);
  await fleet.machine(1).until('quorlite app move n4');
  await fleet.checkNotes(...ALL);
}

async function loseAll(fleet: Fleet): Promise<void> {
  await fleet.awaitArchive(1);
  await fleet.lose(...ALL);
  for (const machine of ALL) await fleet.provide(machine);
  fleet.commands.length = 0;
  await fleet.type('desk', `quorlite init --restore ${HOSTS} --executable /usr/bin/quorlite`);
  for (const machine of ALL) await fleet.install(machine, `update-3/n${machine + 5}`);
  await fleet.checkNotes(...ALL);
  assert(fleet.commands.length <= 8);
}

fleetTest(
  import.meta.filename,
  'three machines are installed, upgraded, and recovered twice',
  async (fleet) => {
    for (const step of [install, administer, upgrade, loseTwo, loseAll]) await step(fleet);
  },
);
