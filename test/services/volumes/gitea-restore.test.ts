// Tier: service

import assert from 'node:assert/strict';

import { HttpApi, PASSWORD } from './application.ts';
import { ApplicationClients } from './clients.ts';
import { gitea } from './gitea.ts';
import { hostsTest, inspectFiles } from './trial.ts';

const REPOSITORY = '/api/v1/repos/tester/notes';
const IS_GONE = 'test ! -e gitea/data/gitea-repositories/tester/notes.git';

const api = new HttpApi({ authorization: `Basic ${btoa(`tester:${PASSWORD}`)}` });

hostsTest(gitea, {
  file: import.meta.filename,
  name: 'a deleted repository comes back with its issues, uploads and branches',
  scenario: async (hosts) => {
    const clients = new ApplicationClients(gitea.actions);
    hosts.startNew();
    let at = await hosts.serving();
    await gitea.setUp?.(hosts.url(at));
    await clients.during(hosts.url(at), async () => {});
    const time = new Date().toISOString();
    await api.send('DELETE', hosts.url(at) + REPOSITORY);
    hosts.shell(at, IS_GONE);

    at = await hosts.restore('--at', time);
    assert.deepEqual(await clients.lost(hosts.url(at), 0), []);
    // This includes `git fsck --strict`.
    await inspectFiles(gitea, hosts, at);
    await clients.during(hosts.url(at), async () => {});

    at = await hosts.restore('--undo');
    await assert.rejects(api.send('GET', hosts.url(at) + REPOSITORY), /: 404 /);
    hosts.shell(at, IS_GONE);
  },
});
