// A guestbook with a SQLite database and uploaded files, both in the folder `data`. It is an
// ordinary application, and knows nothing of quorlite. `npm run example` runs it on three nodes.
//
//   node server.mjs [PORT]

import { randomUUID } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';

const REQUEST_BYTES_MAX = 10 * 1024 * 1024;
const TEXT_LENGTH_MAX = 500;
const PICTURE_TYPE = /^image\/(?:png|jpeg|gif|webp|avif)$/;

const page = await readFile(new URL('index.html', import.meta.url));
await mkdir('data/uploads', { recursive: true });
const db = new DatabaseSync('data/guestbook.db');
db.exec(`
  PRAGMA busy_timeout = 5000;
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS entry (
    id INTEGER PRIMARY KEY, text TEXT NOT NULL, upload TEXT UNIQUE, name TEXT, type TEXT
  )`);

createServer(async (request, response) => {
  const {
    status = 200,
    type = 'text/plain',
    body,
  } = await answer(request).catch((error) => {
    console.error(error);
    return { status: 500, body: 'The request failed.\n' };
  });
  const headers = {
    'content-type': type,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  };
  response.writeHead(status, headers).end(body);
}).listen(Number(process.argv[2] ?? 3001), '127.0.0.1');

async function answer(request) {
  const route = `${request.method} ${request.url.split('?')[0]}`;
  if (route === 'GET /') return { type: 'text/html', body: page };
  if (route === 'GET /entries') return listEntries();
  if (route === 'POST /entries') return await addEntry(request);
  const name = route.replace('GET /uploads/', '');
  const entry = db.prepare('SELECT upload, type FROM entry WHERE upload = ?').get(name);
  if (entry === undefined) return { status: 404, body: 'Not found.\n' };
  return { type: entry.type, body: await readFile(`data/uploads/${entry.upload}`) };
}

function listEntries() {
  const entries = db.prepare('SELECT * FROM entry ORDER BY id DESC LIMIT 100').all();
  return { type: 'application/json', body: `${JSON.stringify({ pid: process.pid, entries })}\n` };
}

async function addEntry(request) {
  const { headers } = request;
  if (!(Number(headers['content-length']) <= REQUEST_BYTES_MAX))
    return { status: 413, body: 'An entry must state its size, which is at most 10 MiB.\n' };
  const form = await new Response(request, { headers }).formData().catch(() => null);
  const text = form?.get('text');
  if (typeof text !== 'string' || text === '' || text.length > TEXT_LENGTH_MAX)
    return {
      status: 400,
      body: `Send a form with a text of 1 to ${TEXT_LENGTH_MAX} characters.\n`,
    };
  // The file is written first, so that no crash leaves an entry without its file.
  const { upload, name, type } = await saveUpload(form.get('file'));
  db.prepare('INSERT INTO entry VALUES (NULL, ?, ?, ?, ?)').run(text, upload, name, type);
  return { status: 201, body: 'Saved.\n' };
}

async function saveUpload(file) {
  if (!file?.name) return { upload: null, name: null, type: null };
  const upload = randomUUID();
  await writeFile(`data/uploads/${upload}`, await file.bytes(), { flush: true });
  // A browser would run the scripts in some other types.
  const type = PICTURE_TYPE.test(file.type) ? file.type : 'application/octet-stream';
  return { upload, name: file.name, type };
}
