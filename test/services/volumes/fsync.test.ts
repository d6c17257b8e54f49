// Tier: service

// With `--durability fsync`, a sync protects an action, and so does the proxy. Either would hide a
// failure of the other, so the instances take turns: one syncs and answers its clients directly,
// and the next answers through the proxy without a sync.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { repetitions } from '../../soak.ts';
import { type Application, installed, PORT, WORK } from './application.ts';
import { ApplicationClients, concurrent } from './clients.ts';
import { gitea } from './gitea.ts';
import type { VolumeHosts } from './hosts.ts';
import { postgresql, redis } from './stores.ts';
import { hostsTest, inspectFiles } from './trial.ts';
import { turns } from './turns.ts';

/** The first four bring a kill and a cut for each protection. */
const FAILOVERS = repetitions({ usual: 4, soak: 26 });

/** Of each ten failovers, these follow a cut, and the others a kill. */
const CUT_ROUNDS = [1, 2];

/** What protects the actions of an instance, and the port of its clients. */
const PORTS = { sync: PORT + 1, proxy: PORT };

type Protection = keyof typeof PORTS;

/** All machines see this file. It has the setting for the next instance. */
const SETTING_FILE = join(WORK, '../setting');
const SETTING = `$(cat ${SETTING_FILE})`;

fsyncTest(
  {
    ...postgresql,
    command: `${postgresql.command} -c fsync=${SETTING}`,
    inspect: `nsenter --net --target $(head -1 store/data/postmaster.pid) \
      $(ls -d /usr/lib/postgresql/*/bin | tail -1)/pg_amcheck -h 127.0.0.1 -p ${PORT} -U postgres \
      --install-missing --heapallindexed --parent-check postgres`,
  },
  { sync: 'on', proxy: 'off' },
);

fsyncTest(
  {
    ...redis,
    command: `${redis.command} --appendfsync ${SETTING}`,
    inspect: 'redis-check-aof store/appendonlydir/appendonly.aof.manifest',
  },
  { sync: 'always', proxy: 'no' },
);

// Gitea has `synchronous = NORMAL`, which syncs a commit only with a rollback journal.
fsyncTest(
  {
    ...gitea,
    command: `test ! -e gitea/custom || sed -i -e /^SQLITE_JOURNAL_MODE/d \
      -e "/^DB_TYPE/a SQLITE_JOURNAL_MODE = ${SETTING}" gitea/custom/conf/app.ini
      ${gitea.command}`,
  },
  { sync: 'DELETE', proxy: 'WAL' },
);

fsyncTest({ ...turns, command: `${turns.command} ${SETTING}` }, { sync: 'sync', proxy: 'none' });

/** Declares the test. A run leaves its figures beside the application. */
function fsyncTest(application: Application, settings: Record<Protection, string>): void {
  const { name, flags = [] } = application;
  hostsTest(
    { ...application, flags: [...flags, '--durability=fsync'], proxy: [], directPort: PORTS.sync },
    {
      file: import.meta.filename,
      name: `with fsync, ${name} keeps what it has synced, or answered through the proxy`,
      scenario: async (hosts) => {
        const acknowledged = await runFaults(application, hosts, settings);
        writeFileSync(installed(name, 'fsync.json'), JSON.stringify({ acknowledged }));
      },
    },
  );
}

/** Returns the numbers of acknowledged actions. */
async function runFaults(
  application: Application,
  hosts: VolumeHosts,
  settings: Record<Protection, string>,
): Promise<Record<Protection, number>> {
  const clients = new ApplicationClients(concurrent(application.actions));
  const acknowledged = { sync: 0, proxy: 0 };
  writeFileSync(SETTING_FILE, settings[protectionIn(0)]);
  hosts.startNew();
  let at = await hosts.active();
  await application.setUp?.(hosts.url(at));
  for (let round = 0; round < FAILOVERS; round++) {
    const protection = protectionIn(round);
    const from = clients.acknowledged.length;
    at = await clients.during(hosts.url(at, PORTS[protection]), async () => {
      writeFileSync(SETTING_FILE, settings[protectionIn(round + 1)]);
      if (CUT_ROUNDS.includes(round % 10)) hosts.cutOff(at);
      else await hosts.cluster.kill(at);
      const next = await hosts.active(at);
      await hosts.repair();
      return next;
    });
    assert.deepEqual({ round, lost: await clients.lost(hosts.url(at), from) }, { round, lost: [] });
    acknowledged[protection] += clients.acknowledged.length - from;
  }
  assert.deepEqual(await clients.lost(hosts.url(at), 0), []);
  await inspectFiles(application, hosts, at);
  return acknowledged;
}

function protectionIn(round: number): Protection {
  return round % 2 === 0 ? 'sync' : 'proxy';
}
