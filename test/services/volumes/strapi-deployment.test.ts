// Tier: service

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import {
  type ApplicationReport,
  instanceStateText,
} from '../../../src/base/pure/application-report.ts';
import { until } from '../../cluster/nodes.ts';
import { type Application, type Check, HttpApi, PORT } from './application.ts';
import { ApplicationClients } from './clients.ts';
import type { VolumeHosts } from './hosts.ts';
import { addNote, NOTE_SCHEMA, STRAPI } from './strapi.ts';
import { hostsTest } from './trial.ts';

const VERSIONED: Application = {
  ...STRAPI,
  flags: [
    '--app-version-file=VERSION',
    `--health=http://127.0.0.1:${PORT}${String(STRAPI.health)}`,
  ],
  deploy: (directory) => {
    STRAPI.deploy?.(directory);
    writeFileSync(join(directory, 'VERSION'), '1');
  },
};

/** Version 2 gives a note the field `title`. Version 1 would drop that column at its start. */
const DEPLOY = `rm VERSION
  sed -i 's/"attributes":{/&"title":{"type":"string"},/' ${NOTE_SCHEMA}
  echo 2 > VERSION`;

const api = new HttpApi();

hostsTest(VERSIONED, {
  file: import.meta.filename,
  name: 'a deployment of Strapi with a new field loses nothing in a failover',
  scenario: deployWithFailover,
});

async function deployWithFailover(hosts: VolumeHosts): Promise<void> {
  const { cluster } = hosts;
  hosts.startNew();
  const old = await hosts.serving();
  const [first, second] = cluster.others(old);
  await STRAPI.setUp?.(hosts.url(old));
  const { row, upload } = STRAPI.actions;
  const before = new ApplicationClients({ row, upload });
  const title = (url: string, name: string): Promise<Check> => addNote(url, 'title', name);
  const after = new ApplicationClients({ row, upload, title });

  hosts.shell(first, DEPLOY);
  const move = `${cluster.url(old)}/application/move?timeout=5m`;
  await before.during(hosts.url(old), () => api.json('POST', move));
  // The move has returned, so Strapi must answer at the first attempt.
  await api.send('GET', hosts.url(first) + STRAPI.health);

  await after.during(hosts.url(first), () => cluster.kill(first));
  await until('the old versions to stand back', async () => {
    await delay(1000);
    const report = await api.json<ApplicationReport>('GET', `${cluster.url(old)}/application`);
    assert.deepEqual(report.nodes.map(instanceStateText), ['blocked', 'blocked']);
    return report.node === null || null;
  });

  hosts.shell(second, DEPLOY);
  assert.equal(await hosts.serving(first), second);
  for (const clients of [before, after])
    assert.deepEqual(await clients.lost(hosts.url(second), 0), []);
}
