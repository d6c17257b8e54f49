// Tier: long

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { findSystemProgram } from '../../../src/base/system/system-programs.ts';
import { until } from '../nodes.ts';
import { Machines } from './machines.ts';

const skip =
  !['systemd-notify', 'perl'].every(findSystemProgram) && 'needs systemd-notify and perl';

const RECEIVER = `use Socket; $| = 1; socket(S, AF_UNIX, SOCK_DGRAM, 0);
  bind(S, pack_sockaddr_un(shift));
  print "$_\\n" while sysread(S, $_, 4096)`;

test(
  'a node tells systemd of its start without peers, its state, a reload and its end',
  { skip },
  async (t) => {
    await using machines = await Machines.make(2);
    const socket = machines.path(0, 'notify');
    const receiver = spawn('perl', ['-e', RECEIVER, socket]);
    t.after(() => receiver.kill());
    let told = '';
    receiver.stdout.on('data', (text) => (told += text));
    const tells = (pattern: RegExp) => until(String(pattern), () => pattern.exec(told));
    await until('the socket', () => existsSync(socket) || null);
    machines.environments[0] = { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '2000000' };
    const script =
      'trap "echo reloaded" USR1; echo "[$NOTIFY_SOCKET$WATCHDOG_USEC]"; ' +
      'while :; do sleep 0.2; done';
    // The other machine lacks the script, so this one runs it.
    writeFileSync(machines.path(0, 'app.sh'), script);
    const start = (at: number) => machines.start(at, ['--reload-signal=USR1'], ['sh', 'app.sh']);
    const node = start(0);
    await tells(/EXTEND_TIMEOUT_USEC=.*Waiting for the other nodes.*READY=1.*WATCHDOG=1/s);
    start(1);
    await node.prints(/\[\]/);
    await tells(/STATUS=Ready. Application: serving/);
    node.signal('SIGHUP');
    await node.prints(/reloaded/);
    await tells(/RELOADING=1\nMONOTONIC_USEC=\d+.*READY=1/s);
    node.signal('SIGTERM');
    await node.ended();
    await tells(/STOPPING=1/);

    told = '';
    start(0);
    await tells(/READY=1/);
    assert.match(told, /Application: serving.*READY=1/s);
  },
);
