/** Ghost creates and migrates its database under `quorlite run`. An action publishes a post. */

import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import { type Application, PORT, request } from './trial.ts';

const SITE = 'http://blog.test';
const OWNER = { name: 'Owner', email: 'owner@example.com', password: 'a long phrase, 7 words' };

/** `folder` is the unpacked package, with its dependencies. */
export function ghost(folder: string): Application {
  let cookie = '';
  const call = (url: string, path: string, body?: unknown): Promise<Response> =>
    request(`${url}/ghost/api/admin/${path}`, {
      method: body === undefined ? 'GET' : 'POST',
      headers: { 'content-type': 'application/json', origin: SITE, cookie },
      body: JSON.stringify(body),
    });
  return {
    command: [process.execPath, 'current/index.js'],
    env: (directory) => ({
      NODE_ENV: 'production',
      url: SITE,
      server__host: '0.0.0.0',
      server__port: String(PORT),
      database__client: 'better-sqlite3',
      database__connection__filename: join(directory, 'content/data/ghost.db'),
      paths__contentPath: join(directory, 'content'),
      logging__transports: '["stdout"]',
      mail__transport: 'stub',
      privacy__useTinfoil: 'true',
      updateCheck__enabled: 'false',
      explore__update_url: '',
      security__staffDeviceVerification: 'false',
    }),
    install: async (directories) => {
      for (const directory of directories) {
        cpSync(join(folder, 'content'), join(directory, 'content'), { recursive: true });
        symlinkSync(folder, join(directory, 'current'));
      }
    },
    health: '/ghost/api/admin/site/',
    setUp: async (url) => {
      await call(url, 'authentication/setup/', { setup: [{ ...OWNER, blogTitle: 'Trial' }] });
      const login = { username: OWNER.email, password: OWNER.password };
      [cookie] = (await call(url, 'session/', login)).headers.getSetCookie()[0].split(';');
    },
    act: async (url, title) => {
      const post = { title, html: `<p>${title}</p>`, status: 'published', tags: [`tag ${title}`] };
      await call(url, 'posts/?source=html', { posts: [post] });
    },
    names: async (url) => {
      const names: string[] = [];
      for (let page = 1; page !== null;) {
        const { posts, meta } = await (await call(url, `posts/?limit=100&page=${page}`)).json();
        for (const { title, tags } of posts)
          if (tags[0]?.name === `tag ${title}`) names.push(title);
        page = meta.pagination.next;
      }
      return names;
    },
  };
}
