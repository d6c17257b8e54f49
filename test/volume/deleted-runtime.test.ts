// Tier: long

import assert from 'node:assert/strict';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Machines } from '../cluster/run/machines.ts';
import { addUser, AS_APP, QUORLITE } from './own-users.ts';
import { holds, processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename, 'setpriv --reuid 4321 unshare -U true');

const COMMAND = `trap "echo stop >> data/events; exit" TERM
  echo start >> data/events; cat data/events > seen; sleep 600 & wait`;

test('a node restarts its application without its Node, and names a lost package', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  const on = (script: string) => sh(machines.path(0), script);
  const [http, peer] = await findFreePorts(2);
  const app = (verb: string) => on(`${QUORLITE} app ${verb} --url 127.0.0.1:${http} 2>&1 || true`);
  await on(`mkdir data ../old; chown -R app: .; cp ../node ../old/node
    cp -r '${ROOT}'/{dist,package.json} ../old; ln -s ../package/node_modules ../old
    ${AS_APP} ../old/node ../old/dist/cli/main.js run --volume data --stop-timeout 1m \
      --http 127.0.0.1:${http} --peer 127.0.0.1:${peer} -- sh -c '${COMMAND}' > log 2>&1 &
    echo $! > pid`);
  await holds(machines.path(0), 'test -s seen; grep -q "Started the application" log');

  await on('rm ../old/node seen');
  assert.match(await app('restart'), /^The application is serving/, await on('cat log'));
  await holds(machines.path(0), 'test -s seen');
  assert.equal(await on('cat seen'), 'start\nstop\nstart');

  await on('rm -r ../old/dist');
  assert.match(await app('restart'), /old\/dist\/run\/\w+\.js is missing.* Restart the node/);
  assert.match(await app('status'), /^The application is serving/);
  await on('kill -9 $(cat pid)');
  await holds(machines.path(0), '! pgrep -u app -r R,S,D,T');
});
