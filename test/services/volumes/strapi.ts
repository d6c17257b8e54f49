import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import {
  type Application,
  type Check,
  EMAIL,
  formOf,
  HttpApi,
  installed,
  PASSWORD,
  PORT,
  replacing,
  WORK,
} from './application.ts';

/** The file that lists the fields of a note. */
export const NOTE_SCHEMA = 'src/api/note/content-types/note/schema.json';

const NOTES = '/content-manager/collection-types/api::note.note';

/** The files of a project with one content type, and without the admin pages. */
const PROJECT = {
  'config/server.json': {
    host: '127.0.0.1',
    port: PORT,
    app: { keys: [PASSWORD] },
    logger: { updates: { enabled: false }, config: { level: 'warn' } },
  },
  'config/admin.json': {
    serveAdminPanel: false,
    rateLimit: { enabled: false },
    ai: { enabled: false },
    auth: { secret: PASSWORD, sessions: { accessTokenLifespan: 86_400 } },
    apiToken: { salt: PASSWORD },
    transfer: { token: { salt: PASSWORD } },
    secrets: { encryptionKey: PASSWORD },
  },
  'config/database.json': {
    connection: {
      client: 'sqlite',
      connection: { filename: `${WORK}/data/strapi.db` },
      useNullAsDefault: true,
    },
  },
  [NOTE_SCHEMA]: {
    kind: 'collectionType',
    collectionName: 'notes',
    info: { singularName: 'note', pluralName: 'notes', displayName: 'Note' },
    attributes: { text: { type: 'string' } },
  },
};

interface Answer {
  readonly data: Record<string, string>;
}

const api = new HttpApi();

/** Strapi, with rows, uploads, logins and a setting. */
export const STRAPI: Application = {
  name: 'strapi',
  volumes: ['data', 'public/uploads'],
  excludes: [],
  command: `exec ${process.execPath} -e "require('@strapi/strapi').createStrapi().start()"`,
  env: { NODE_ENV: 'production', STRAPI_TELEMETRY_DISABLED: 'true' },
  deploy: (directory) => {
    for (const [path, content] of Object.entries(PROJECT)) {
      mkdirSync(join(directory, dirname(path)), { recursive: true });
      writeFileSync(join(directory, path), JSON.stringify(content));
    }
    copyFileSync(installed('strapi', 'package.json'), join(directory, 'package.json'));
    symlinkSync(installed('strapi', 'node_modules'), join(directory, 'node_modules'));
  },
  health: '/_health',
  databases: { strapi: 'data/strapi.db' },
  setUp: async (url) => {
    const admin = { email: EMAIL, password: PASSWORD, firstname: 'Tester' };
    const { data } = await api.json<Answer>('POST', `${url}/admin/register-admin`, admin);
    api.headers.authorization = `Bearer ${data.token}`;
  },
  actions: {
    row: (url, text) => addNote(url, 'text', text),
    upload: async (url, name) => {
      const form = formOf('files', name);
      const [file] = await api.json<Answer['data'][]>('POST', `${url}/upload`, form);
      return async (later) => {
        await api.shows(`/upload/files/${file.id}`, file.url)(later);
        await api.serves(file.url, name)(later);
      };
    },
    // A token is valid only while its session is in the database.
    login: async (url) => {
      const credentials = { email: EMAIL, password: PASSWORD };
      const { data } = await new HttpApi().json<Answer>('POST', `${url}/admin/login`, credentials);
      return new HttpApi({ authorization: `Bearer ${data.token}` }).shows('/admin/users/me', EMAIL);
    },
    setting: replacing({
      write: (url, lastname) => api.send('PUT', `${url}/admin/users/me`, { lastname }),
      read: async (url) => (await api.json<Answer>('GET', `${url}/admin/users/me`)).data.lastname,
    }),
  },
};

/** Stores a note with one field. */
export async function addNote(url: string, field: string, value: string): Promise<Check> {
  const { data } = await api.json<Answer>('POST', url + NOTES, { [field]: value });
  return api.shows(`${NOTES}/${data.documentId}`, value);
}
