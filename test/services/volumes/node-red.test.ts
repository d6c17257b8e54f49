// Tier: service

import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import { formOf, HttpApi, installed, PASSWORD, PORT, replacing } from './application.ts';
import { volumeTest } from './trial.ts';

const RED = installed('node-red', 'node_modules/node-red/red.js');

const FILE = { filename: 'filename', filenameType: 'msg' };
const NAME_FILE = "msg.filename = 'red/uploads/' + msg.req.params.name";

/** Uploads go through the File node, because Node-RED's library answers before it writes. */
const FLOWS = [
  { id: 'tab', type: 'tab' },
  { id: 'db', type: 'sqlitedb', db: 'red/notes.db', mode: 'RWC' },
  ...route('get /sql', 'msg.topic = msg.payload.q', {
    type: 'sqlite',
    mydb: 'db',
    sqlquery: 'msg.topic',
  }),
  ...route('get /files/:name', NAME_FILE, { ...FILE, type: 'file in', format: '' }),
  ...route('post /files/:name', `${NAME_FILE}; msg.payload = msg.req.files[0].buffer`, {
    ...FILE,
    type: 'file',
    overwriteFile: 'true',
    createDir: true,
  }),
];

const api = new HttpApi({ accept: 'application/json' });

volumeTest(import.meta.filename, {
  name: 'node-red',
  volumes: ['red'],
  excludes: [],
  command: `exec ${process.execPath} ${RED} --no-telemetry \
    --userDir "$PWD/red" --settings "$PWD/settings.json"`,
  env: {},
  deploy: (directory) => {
    // This folder moves in, and the machines of the restore have it again.
    mkdirSync(join(directory, 'red'));
    writeFileSync(join(directory, 'red/flows.json'), JSON.stringify(FLOWS));
    const password = createRequire(RED)('bcryptjs').hashSync(PASSWORD, 4);
    const users = [{ username: 'tester', password, permissions: '*' }];
    const adminAuth = { type: 'credentials', users };
    const settings = { uiHost: '127.0.0.1', uiPort: PORT, flowFile: 'flows.json', adminAuth };
    writeFileSync(join(directory, 'settings.json'), JSON.stringify(settings));
  },
  health: '/sql?q=SELECT 1',
  databases: { notes: 'red/notes.db' },
  setUp: async (url) => {
    api.headers.authorization = await logIn(url);
    await api.send('GET', `${url}/sql?q=CREATE TABLE note (name)`);
  },
  actions: {
    row: async (url, name) => {
      await api.send('GET', `${url}/sql?q=INSERT INTO note VALUES ('${name}')`);
      return api.shows(`/sql?q=SELECT name FROM note WHERE name = '${name}'`, name);
    },
    flow: async (url, label) => {
      const { id } = await api.json('POST', `${url}/flow`, { label, nodes: [] });
      return api.shows(`/flow/${id}`, label);
    },
    upload: async (url, name) => {
      await api.send('POST', `${url}/files/${name}`, formOf('file', name));
      return api.serves(`/files/${name}`, name);
    },
    login: async (url) =>
      new HttpApi({ authorization: await logIn(url) }).shows('/settings', 'tester'),
    setting: replacing({
      write: (url, note) => api.send('POST', `${url}/settings/user`, { note }),
      read: async (url) => (await api.json('GET', `${url}/settings/user`)).note,
    }),
  },
});

async function logIn(url: string): Promise<string> {
  const client = { client_id: 'node-red-admin', grant_type: 'password', scope: '*' };
  const login = { ...client, username: 'tester', password: PASSWORD };
  const answer = await new HttpApi().json('POST', `${url}/auth/token`, login);
  return `Bearer ${answer.access_token}`;
}

/** Returns the nodes that pass a request through `code` and `worker`, and then answer it. */
function route(request: string, code: string, worker: object): object[] {
  const [method, url] = request.split(' ');
  const nodes = [
    { type: 'http in', method, url, upload: method === 'post' },
    { type: 'function', func: `${code}; return msg` },
    worker,
    { type: 'http response' },
  ];
  const ids = nodes.map((_, at) => request.replaceAll(/\W/g, '') + at);
  return nodes.map((node, at) =>
    Object.assign(node, { id: ids[at], x: 0, y: 0, z: 'tab', wires: [ids.slice(at + 1, at + 2)] }),
  );
}
