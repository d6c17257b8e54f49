// Tier: service

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';

import { formOf, HttpApi, installed, PORT, replacing } from './application.ts';
import { volumeTest } from './trial.ts';

const GUNICORN = installed('django', 'bin/gunicorn');
const api = new HttpApi();

volumeTest(import.meta.filename, {
  name: 'django',
  volumes: ['data'],
  excludes: [],
  command: `exec ${GUNICORN} --preload --workers 3 --bind 127.0.0.1:${PORT} notes`,
  env: {},
  deploy: (directory) =>
    copyFileSync(join(import.meta.dirname, 'django_notes.py'), join(directory, 'notes.py')),
  health: '/setting',
  databases: { site: 'data/site.sqlite3' },
  actions: {
    row: async (url, name) => {
      await api.send('POST', `${url}/rows/${name}`);
      return api.shows(`/rows/${name}`, name);
    },
    upload: async (url, name) => {
      await api.send('POST', `${url}/uploads/${name}`, formOf('file', name));
      return api.serves(`/uploads/${name}`, name);
    },
    login: async (url, name) => {
      const { cookie } = await api.send('POST', `${url}/session`, { name });
      return new HttpApi({ cookie }).shows('/session', name);
    },
    setting: replacing({
      write: (url, name) => api.send('POST', `${url}/setting`, { name }),
      read: async (url) => (await api.json('GET', `${url}/setting`)).name,
    }),
  },
});
