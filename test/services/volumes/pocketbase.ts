import {
  type Application,
  EMAIL,
  formOf,
  HttpApi,
  installed,
  PASSWORD,
  PORT,
  replacing,
} from './application.ts';

const FLAGS = '--dev=false --automigrate=false --dir pb_data';
const PROGRAM = `${installed('pocketbase', 'pocketbase')} ${FLAGS}`;
const NOTES = '/api/collections/notes/records';
const USERS = '/api/collections/users';
const api = new HttpApi();

export const pocketbase: Application = {
  name: 'pocketbase',
  volumes: ['pb_data'],
  excludes: [],
  command: `[ -e pb_data/data.db ] || ${PROGRAM} superuser create ${EMAIL} ${PASSWORD}
    exec ${PROGRAM} serve --http 127.0.0.1:${PORT}`,
  env: {},
  health: '/api/health',
  databases: { data: 'pb_data/data.db', auxiliary: 'pb_data/auxiliary.db' },
  setUp: async (url) => {
    const login = `${url}/api/collections/_superusers/auth-with-password`;
    const { token } = await api.json<{ token: string }>('POST', login, {
      identity: EMAIL,
      password: PASSWORD,
    });
    api.headers['authorization'] = token;
    const fields = ['text', 'file'].map((type) => ({ name: type, type }));
    await api.send('POST', `${url}/api/collections`, { name: 'notes', fields });
  },
  actions: {
    row: async (url, text) => {
      const { id } = await api.json('POST', url + NOTES, { text });
      return api.shows(`${NOTES}/${id}`, text);
    },
    upload: async (url, name) => {
      const { id, file } = await api.json('POST', url + NOTES, formOf('file', name));
      return api.serves(`/api/files/notes/${id}/${file}`, name);
    },
    login: async (url, name) => {
      const email = `${name}@example.com`;
      const user = { email, password: PASSWORD, passwordConfirm: PASSWORD };
      const { id } = await api.json('POST', `${url}${USERS}/records`, user);
      const credentials = { identity: email, password: PASSWORD };
      const { token } = await api.json<{ token: string }>(
        'POST',
        `${url}${USERS}/auth-with-password`,
        credentials,
      );
      return new HttpApi({ authorization: token }).shows(`${USERS}/records/${id}`, email);
    },
    setting: replacing({
      write: (url, appName) => api.send('PATCH', `${url}/api/settings`, { meta: { appName } }),
      read: async (url) => {
        const settings = await api.json<{ meta: { appName: string } }>(
          'GET',
          `${url}/api/settings`,
        );
        return settings.meta.appName;
      },
    }),
  },
};
