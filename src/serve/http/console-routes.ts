import { readFile } from 'node:fs/promises';

import { DATABASE_PERMISSIONS, PERMISSIONS } from '../../access/permission.ts';
import { QuorliteError } from '../../base/errors.ts';
import type { Databases } from '../../db/databases.ts';
import type { Handler, Route } from './exchange.ts';
import { nodeDocument } from './nodes.ts';
import type { Answers } from './response.ts';

/** What the routes of the console need. */
export interface ConsoleRoutesOptions {
  readonly answers: Answers;
  readonly databases: Pick<Databases, 'known'>;
  readonly asksUsers: () => boolean;
}

/** The same directory from `src/` and from `dist/`. */
const BUILD = '../../../dist/console/';

/** The build has no subdirectories, so a name never needs a slash, an escape or a second dot. */
const FILE = /^\/console\/([\w-]{1,100}\.(js|css|svg))?$/;

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
};

const HEADERS = Object.entries({
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Frame-Options': 'DENY',
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'same-origin',
  Vary: 'Accept-Encoding',
}).flat();

const NOT_BUILT = `<!doctype html>
<html lang="en"><title>quorlite</title>
<meta name="color-scheme" content="light dark"><meta name="viewport" content="width=device-width">
<h1>The console is not built yet</h1>
<p>Run <code>npm run build:console</code> in the checkout, then reload this page.
The node can keep running.</p></html>
`;

/** `/console/`: the files of the web console, which are public, and the rights of its user. */
export function consoleRoutes(options: ConsoleRoutesOptions): Readonly<Record<string, Route>> {
  const redirect: Handler = ({ response }) => {
    options.answers.redirect(response, '/console/');
  };
  // The keys of `/nodes` are rqlite's, and do not show the lag.
  const members: Handler = async ({ response, parameters, database }) => {
    const views = await database.nodes(parameters.timeoutMs);
    const nodes = views.map((one) => ({ ...nodeDocument(one), applied_index: one.appliedIndex }));
    options.answers.json(response, { nodes }, parameters.pretty);
  };
  return {
    '/console/nodes': { permissions: ['status'], methods: { GET: members } },
    '/console': { permissions: [], methods: { GET: redirect } },
    '/console/*': { permissions: [], methods: { GET: fileHandler(options) } },
    '/console/session': { permissions: [], methods: { GET: sessionHandler(options) } },
  };
}

function fileHandler({ answers }: ConsoleRoutesOptions): Handler {
  return async ({ response, target, acceptEncoding = '' }) => {
    const [path, name = 'index.html', type = 'html'] = FILE.exec(target.path) ?? [];
    const isGzip = /\bgzip\b(?!\s*;\s*q=0(?![.\d]*[1-9]))/.test(acceptEncoding);
    const file = path === undefined ? null : await readBuilt(isGzip ? `${name}.gz` : name);
    if (file === null && path !== '/console/') {
      answers.empty(response, 404);
      return;
    }
    // All names but that of the page contain a hash of the content.
    const cache = type === 'html' ? 'no-store' : 'max-age=31536000, immutable';
    const more = [...HEADERS, 'Cache-Control', cache];
    if (isGzip && file !== null) more.push('Content-Encoding', 'gzip');
    answers.pieces(response, 200, { contentType: TYPES[type] ?? null, more }, [file ?? NOT_BUILT]);
  };
}

/** Unlike `/databases`, it needs no leader, and tells users without `status` their databases. */
function sessionHandler({ answers, databases, asksUsers }: ConsoleRoutesOptions): Handler {
  return ({ response, access, parameters }) => {
    if (access.isPending === true)
      throw new QuorliteError('not-ready', 'this node does not know its users yet');
    const permissions = PERMISSIONS.filter((one) => access.permits(one, ''));
    const seesAll = permissions.includes('status');
    const visible = databases.known().flatMap((info) => {
      const granted = DATABASE_PERMISSIONS.filter((one) => access.permits(one, info.name));
      if (!seesAll && granted.length === 0) return [];
      const { protocol, changes, shardLeader } = info.settings;
      const details = seesAll ? { protocol, changes, shardLeader, chain: info.chain } : {};
      return [{ name: info.name, permissions: granted, ...details }];
    });
    const session = { asksUsers: asksUsers(), permissions, databases: visible };
    answers.json(response, session, parameters.pretty);
  };
}

async function readBuilt(name: string): Promise<Buffer | null> {
  try {
    return await readFile(new URL(BUILD + name, import.meta.url));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw cause;
  }
}
