// Tier: long

import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { test } from 'node:test';

import { Machines } from './machines.ts';

test('exec gives a Node program the drivers, and acts as a shell would', async () => {
  await using machines = await Machines.make(1);
  const data = 'a directory whose name is too long for a socket '.repeat(3).trim();
  const exec = (...words: string[]) => machines.exec(0, ['--data', data, '--', ...words]);
  machines.start(0, ['--data', data]);
  await machines.active();
  assert.equal(statSync(machines.path(0, data, 'exec.sock')).mode & 0o777, 0o600);

  const migration = "require('better-sqlite3')('app.db').exec('CREATE TABLE t AS SELECT 7 x')";
  assert.equal((await exec(process.execPath, '-e', migration).ended()).code, 0);
  const rows = await machines.call(0, ({ db }) => db.prepare('SELECT * FROM t').all());
  assert.deepEqual(rows, [{ x: 7 }]);

  assert.equal((await exec('echo', '$HOME; *', '--help').ended()).stdout, '$HOME; * --help\n');
  assert.equal((await exec('sh', '-c', 'exit 9').ended()).code, 9);
  assert.equal((await exec('no-such-program').ended()).code, 127);
  const waiting = exec('sh', '-c', 'echo up; exec sleep 600');
  await waiting.prints(/up/);
  waiting.signal('SIGTERM');
  assert.equal((await waiting.ended()).code, 143);
});
