// Gitea and JupyterHub, with their default database settings, as the failover test uses them.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The port of an application, on each machine. */
export const PORT = 3000;

const ANSWER_MS = 30_000;

/** What an application has acknowledged. */
export interface Acknowledged {
  /** A text that is in its row, and in no other. */
  readonly mark: string;
  /** The user to whom it belongs. */
  readonly owner: string;
  /** The secret, if it is a token. */
  readonly token?: string;
}

/** An application on the machines of one test. */
export interface Site {
  readonly name: string;
  /** The command that shows that it is installed, and how to install it. */
  readonly probe: readonly [string, ...string[]];
  readonly install: string;
  /** Writes the configuration for a file, and returns the command. */
  configure(file: string): readonly string[];
  /** A path that answers 200 when it serves requests. */
  readonly health: string;
  /** Runs once, after the first start. */
  setUp(url: string, file: string): Promise<void>;
  /** Creates a user and things that belong to that user. */
  act(url: string, user: string, note: (done: Acknowledged) => void): Promise<void>;
  /** Returns the user whom a token signs in, or null if it is refused. */
  userOf(url: string, token: string): Promise<string | null>;
  /** A query for the mark and the owner of all rows. */
  readonly owners: string;
}

type Json = Readonly<Record<string, unknown>>;

const GITEA = process.env['GITEA'] ?? 'gitea';
const PYTHON = process.env['PYTHON'] ?? 'python3';
const PASSWORD = 'only for this test';
const HUB_TOKEN = 'only-for-this-test';

let giteaToken = '';

/** Gitea. The machines share the folder of repositories, as they must. */
export const GITEA_SITE: Site = {
  name: 'Gitea',
  probe: [GITEA, '--version'],
  install: 'micromamba install gitea, or set GITEA',
  configure(file) {
    const home = `${file}.gitea`;
    mkdirSync(home);
    const settings = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
      WORK_PATH = ${home}
      [database]\nDB_TYPE = sqlite3\nPATH = ${file}
      [repository]\nROOT = ${join(dirname(file), 'repositories')}
      [server]\nHTTP_PORT = ${PORT}\nDISABLE_SSH = true\nOFFLINE_MODE = true
      [security]\nINSTALL_LOCK = true\nSECRET_KEY = test
      [cron.update_checker]\nENABLED = false
      [log]\nLEVEL = Warn\nlogger.router.MODE =`;
    writeFileSync(`${home}/app.ini`, settings.replaceAll(/^ +/gm, ''));
    return [GITEA, 'web', '--config', `${home}/app.ini`];
  },
  health: '/api/v1/version',
  async setUp(url, file) {
    const create = ['admin', 'user', 'create', '--config', `${file}.gitea/app.ini`, '--admin'];
    const user = ['--username', 'boss', '--password', PASSWORD, '--email', 'boss@example.test'];
    execFileSync(GITEA, [...create, ...user]);
    giteaToken = await tokenOfGitea(url, 'boss');
    await post(`${url}/api/v1/user/repos`, `token ${giteaToken}`, { name: 'project' });
  },
  async act(url, owner, note) {
    const user = { username: owner, email: `${owner}@example.test`, password: PASSWORD };
    const body = { ...user, must_change_password: false };
    await post(`${url}/api/v1/admin/users`, `token ${giteaToken}`, body);
    note({ mark: owner, owner });
    const token = await tokenOfGitea(url, owner);
    note({ mark: `token of ${owner}`, owner, token });
    const issues = `${url}/api/v1/repos/boss/project/issues`;
    for (let count = 1; count <= 3; count++) {
      const [title, text] = [`issue ${count} of ${owner}`, `comment ${count} of ${owner}`];
      const { number } = await post(issues, `token ${token}`, { title });
      note({ mark: title, owner });
      await post(`${issues}/${Number(number)}/comments`, `token ${token}`, { body: text });
      note({ mark: text, owner });
    }
  },
  userOf: (url, token) => nameAt(`${url}/api/v1/user`, token, 'login'),
  owners: `SELECT mark, user.name FROM user JOIN (
    SELECT name AS mark, id AS owner FROM user UNION ALL SELECT name, uid FROM access_token
    UNION ALL SELECT name, poster_id FROM issue UNION ALL SELECT content, poster_id FROM comment
  ) ON user.id = owner`,
};

/** JupyterHub. Its API needs no proxy, so it gets one that does nothing. */
export const HUB_SITE: Site = {
  name: 'JupyterHub',
  probe: [PYTHON, '-c', 'import jupyterhub'],
  install: 'pip install jupyterhub, or set PYTHON',
  configure(file) {
    const settings = `
from jupyterhub.proxy import Proxy
class NoProxy(Proxy):
    should_start = False
    async def add_route(self, *given): pass
    async def delete_route(self, *given): pass
    async def get_all_routes(self): return {}
hub = c.JupyterHub
hub.proxy_class = NoProxy
hub.db_url = 'sqlite:///${file}'
hub.hub_bind_url = 'http://0.0.0.0:${PORT}'
hub.hub_connect_ip = '127.0.0.1'
hub.cookie_secret = b'0' * 32
hub.authenticator_class = 'null'
hub.log_level = 'WARN'
hub.services = [{'name': 'test', 'api_token': '${HUB_TOKEN}'}]
hub.load_roles = [{'name': 'test', 'services': ['test'], 'scopes': ['admin:users', 'tokens']}]
`;
    writeFileSync(`${file}.py`, settings);
    return [PYTHON, '-m', 'jupyterhub', '-f', `${file}.py`];
  },
  health: '/hub/health',
  setUp: () => Promise.resolve(),
  async act(url, owner, note) {
    const [user, mark] = [`${url}/hub/api/users/${owner}`, `token of ${owner}`];
    await post(user, `token ${HUB_TOKEN}`, {});
    note({ mark: owner, owner });
    const token = String(
      (await post(`${user}/tokens`, `token ${HUB_TOKEN}`, { note: mark }))['token'],
    );
    note({ mark, owner, token });
    assert.equal(await this.userOf(url, token), owner);
  },
  userOf: (url, token) => nameAt(`${url}/hub/api/user`, token, 'name'),
  owners: `SELECT name, name FROM users
    UNION ALL SELECT note, name FROM api_tokens JOIN users ON users.id = user_id`,
};

async function tokenOfGitea(url: string, user: string): Promise<string> {
  const login = `Basic ${btoa(`${user}:${PASSWORD}`)}`;
  const body = { name: `token of ${user}`, scopes: ['all'] };
  return String((await post(`${url}/api/v1/users/${user}/tokens`, login, body))['sha1']);
}

async function post(url: string, authorization: string, body: Json): Promise<Json> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { authorization, 'content-type': 'application/json' },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(ANSWER_MS),
  });
  const text = await response.text();
  assert.ok(response.ok, `${url}: ${response.status} ${text}`);
  return JSON.parse(text) as Json;
}

async function nameAt(url: string, token: string, field: string): Promise<string | null> {
  const headers = { authorization: `token ${token}` };
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(ANSWER_MS) });
  const text = await response.text();
  if (response.status === 401 || response.status === 403) return null;
  assert.ok(response.ok, `${url}: ${response.status} ${text}`);
  return String((JSON.parse(text) as Json)[field]);
}
