import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';

import { parseUser } from '../cluster/users/user.ts';
import { Users } from '../cluster/users/users.ts';
import { VolumeAccess } from '../cluster/users/volume-access.ts';
import { openVolumesOf, peerScreenOf } from './local-users.ts';
import type { NodeSettings } from './node-settings.ts';

const HTTP = { tls: null, allowAnonymous: false };
const NODE = { http: HTTP, peerAddress: '127.0.0.1:1', clusterSecret: 'secret', tls: null };
const CLOSED = { volume: 'v', localUsers: false };
const OF_0_5 = { volume: 'v' };

test('a node with --volume is closed, until it finds that its volume is of release 0.5', () => {
  const access = new VolumeAccess(true);
  assert.equal(access.isClosed, true);
  const ofVolumes = [{ name: 'quorlite-volume-v', settings: OF_0_5 }];
  access.follow({ ofVolumes, settingsOf: () => undefined });
  assert.equal(access.isClosed, false);
  assert.equal(new VolumeAccess(false).isClosed, false);
});

test(
  'openVolumesOf() names what lets other users in',
  { skip: process.platform !== 'linux' },
  () => {
    const cases = [
      [CLOSED, { clusterSecret: null }, [], /^$/],
      [OF_0_5, {}, [], /set quorlite-volume-v --local-users off$/],
      [OF_0_5, {}, ['root'], /^$/],
      [OF_0_5, { clusterSecret: null }, ['root'], /--local-users off$/],
      [CLOSED, { grpc: { ...HTTP, allowAnonymous: true } }, [], /remove --allow-anonymous/],
      [CLOSED, {}, ['*'], /the user '\*'/],
    ] as const;
    for (const [settings, node, names, expected] of cases) {
      const users = new Users(names.map((username) => parseUser({ username, perms: ['all'] })));
      const ofVolumes = [{ name: 'quorlite-volume-v', settings }];
      users.volumes.follow({ ofVolumes, settingsOf: () => undefined });
      const open = openVolumesOf({ ...NODE, ...node } as NodeSettings, users);
      assert.match(open.map(({ remedy }) => remedy).join(), expected);
    }
  },
);

test(
  'peerScreenOf() does not take a node that has hung up for one of another user',
  { skip: process.platform !== 'linux' },
  async () => {
    const warnings: string[] = [];
    const logger = { warn: (text) => warnings.push(text) };
    const screen = peerScreenOf({ ...NODE, clusterSecret: null, logger }, new Users([]));
    await using server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const client = connect(server.address().port, '127.0.0.1');
    const [[socket]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    client.destroy();
    await once(client, 'close');

    const isAdmitted = await screen.admits(socket);
    socket.destroy();
    assert.equal(isAdmitted, false);
    assert.deepEqual(warnings, []);
  },
);
