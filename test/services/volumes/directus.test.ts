// Tier: service

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { EMAIL, formOf, HttpApi, installed, PASSWORD, PORT, replacing } from './application.ts';
import { volumeTest } from './trial.ts';

/** What the command `directus` runs after its update check. */
const SCRIPT = installed('directus', 'node_modules/@directus/api/dist/cli/run.js');
const DIRECTUS = `${process.execPath} ${SCRIPT}`;

interface Answer {
  readonly data: Record<string, string>;
}

const api = new HttpApi();

volumeTest(import.meta.filename, {
  name: 'directus',
  volumes: ['database', 'uploads'],
  excludes: [],
  command: `[ -e database/directus.db ] || ${DIRECTUS} bootstrap
    exec ${DIRECTUS} start`,
  env: {
    HOST: '127.0.0.1',
    PORT: String(PORT),
    DB_CLIENT: 'sqlite3',
    DB_FILENAME: 'database/directus.db',
    SECRET: PASSWORD.repeat(2),
    ADMIN_EMAIL: EMAIL,
    ADMIN_PASSWORD: PASSWORD,
    SERVE_APP: 'false',
    TELEMETRY: 'false',
    LOG_LEVEL: 'warn',
    // A busy machine must not make Directus refuse requests.
    PRESSURE_LIMITER_ENABLED: 'false',
    HASH_MEMORY_COST: '1024',
  },
  deploy: (directory) => {
    mkdirSync(join(directory, 'extensions'));
    writeFileSync(join(directory, 'package.json'), '{}');
  },
  health: '/server/ping',
  databases: { directus: 'database/directus.db' },
  setUp: async (url) => {
    api.headers.cookie = await logIn(url);
    const fields = [{ field: 'text', type: 'string' }];
    await api.send('POST', `${url}/collections`, {
      collection: 'notes',
      schema: {},
      meta: {},
      fields,
    });
  },
  actions: {
    row: async (url, text) => {
      const { data } = await api.json<Answer>('POST', `${url}/items/notes`, { text });
      return api.shows(`/items/notes/${data.id}`, text);
    },
    upload: async (url, name) => {
      const { data } = await api.json<Answer>('POST', `${url}/files`, formOf('file', name));
      return api.serves(`/assets/${data.id}`, name);
    },
    login: async (url) =>
      new HttpApi({ cookie: await logIn(url) }).shows('/users/me?fields=email', EMAIL),
    setting: replacing({
      write: (url, name) => api.send('PATCH', `${url}/settings`, { project_name: name }),
      read: async (url) => (await api.json<Answer>('GET', `${url}/settings`)).data.project_name,
    }),
  },
});

/** Returns a cookie, which is valid only while its session is in the database. */
async function logIn(url: string): Promise<string> {
  const login = { email: EMAIL, password: PASSWORD, mode: 'session' };
  const { cookie } = await new HttpApi().send('POST', `${url}/auth/login`, login);
  return cookie;
}
