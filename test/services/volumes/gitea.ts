import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import {
  type Application,
  type Check,
  contentOf,
  EMAIL,
  formOf,
  HttpApi,
  installed,
  PASSWORD,
  PORT,
  replacing,
  REQUEST_MS,
  WORK,
} from './application.ts';

const GITEA = installed('gitea', 'conda/bin/gitea');
const REPOSITORY = '/api/v1/repos/tester/notes';

/** Gitea adds its secrets to this file. The password hash is cheap, to keep the load light. */
const SETTINGS = `[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${PORT}
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2$1$50
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn`;

const api = new HttpApi({ authorization: `Basic ${btoa(`tester:${PASSWORD}`)}` });

export const gitea: Application = {
  name: 'gitea',
  volumes: ['gitea'],
  excludes: [],
  command: `if [ ! -e gitea/custom ]; then
      mkdir -p gitea/custom/conf
      echo '${SETTINGS}' > gitea/custom/conf/app.ini
      ${GITEA} migrate
      ${GITEA} admin user create --admin --username tester --email ${EMAIL} --password ${PASSWORD}
    fi
    exec ${GITEA} web`,
  env: { GITEA_WORK_DIR: `${WORK}/gitea`, GITEA_I_AM_BEING_UNSAFE_RUNNING_AS_ROOT: 'true' },
  health: '/api/healthz',
  databases: { gitea: 'gitea/data/gitea.db' },
  inspect: 'git -C gitea/data/gitea-repositories/tester/notes.git fsck --strict',
  setUp: async (url) => {
    await api.send('POST', `${url}/api/v1/user/repos`, { name: 'notes', auto_init: true });
    await api.send('POST', `${url}${REPOSITORY}/issues`, { title: 'Uploads' });
  },
  actions: {
    push,
    row: async (url, title) => {
      const { number } = await api.json('POST', `${url}${REPOSITORY}/issues`, { title });
      // While Gitea stops, it can store an issue and answer with an empty one.
      if (Number(number) === 0) return listsIssue(title);
      return api.shows(`${REPOSITORY}/issues/${number}`, title);
    },
    upload: async (url, name) => {
      const assets = `${url}${REPOSITORY}/issues/1/assets`;
      const { uuid } = await api.json('POST', assets, formOf('attachment', name));
      return api.serves(`/attachments/${uuid}`, name);
    },
    login: async (url, name) => {
      const token = { name, scopes: ['read:user'] };
      const { sha1 } = await api.json('POST', `${url}/api/v1/users/tester/tokens`, token);
      return new HttpApi({ authorization: `token ${sha1}` }).shows('/api/v1/user', EMAIL);
    },
    setting: replacing({
      write: (url, location) => api.send('PATCH', `${url}/api/v1/user/settings`, { location }),
      read: async (url) =>
        (await api.json<{ location: string }>('GET', `${url}/api/v1/user/settings`)).location,
    }),
  },
};

/** Checks that some issue has the title. */
function listsIssue(title: string): Check {
  return async (url) => {
    for (let page = 1; ; page++) {
      const address = `${url}${REPOSITORY}/issues?limit=50&page=${page}`;
      const issues = await api.json<{ title: string }[]>('GET', address);
      assert.ok(issues.length > 0, `No issue has the title ${title}`);
      if (issues.some((issue) => issue.title === title)) return;
    }
  };
}

/** Pushes a new branch with one file. */
async function push(url: string, name: string): Promise<Check> {
  using clone = mkdtempDisposableSync(join(tmpdir(), 'quorlite-push-'));
  const git = (...words: string[]) =>
    promisify(execFile)('git', words, { cwd: clone.path, timeout: REQUEST_MS });
  writeFileSync(join(clone.path, 'file'), contentOf(name));
  await git('init', '--initial-branch', name);
  await git('add', 'file');
  await git('-c', 'user.name=Tester', '-c', `user.email=${EMAIL}`, 'commit', '--message', name);
  await git('push', `http://tester:${PASSWORD}@${new URL(url).host}/tester/notes.git`, name);
  return api.serves(`${REPOSITORY}/raw/file?ref=${name}`, name);
}
