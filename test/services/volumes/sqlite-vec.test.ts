// Tier: service

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { contentOf, HttpApi, installed, PORT } from './application.ts';
import { volumeTest } from './trial.ts';

/** Stores the vector of a POST, and answers each request with the name of the nearest vector. */
const PROGRAM = `
const db = require('better-sqlite3')('data/vectors.db');
require('sqlite-vec').load(db);
db.pragma('journal_mode = WAL');
db.exec('CREATE VIRTUAL TABLE IF NOT EXISTS note USING vec0(embedding float[16], +name TEXT)');
const insert = db.prepare('INSERT INTO note (embedding, name) VALUES (?, ?)');
const nearest = db.prepare('SELECT name FROM note WHERE embedding MATCH ? AND k = 1');
require('node:http').createServer((request, response) => {
  const [, vector, name] = request.url.split('/');
  if (request.method === 'POST') insert.run(vector, name);
  response.end(JSON.stringify(nearest.all(vector)));
}).listen(${PORT}, '127.0.0.1');
`;

const api = new HttpApi();

volumeTest(import.meta.filename, {
  name: 'sqlite-vec',
  volumes: ['data'],
  excludes: [],
  command: `exec ${process.execPath} search.cjs`,
  env: { NODE_PATH: installed('sqlite-vec', 'node_modules') },
  deploy: (directory) => writeFileSync(join(directory, 'search.cjs'), PROGRAM),
  health: `/${vectorOf('health')}`,
  databases: { vectors: 'data/vectors.db' },
  actions: {
    row: async (url, name) => {
      await api.send('POST', `${url}/${vectorOf(name)}/${name}`);
      return api.shows(`/${vectorOf(name)}`, name);
    },
  },
});

function vectorOf(name: string): string {
  return JSON.stringify([...contentOf(name).subarray(0, 16)]);
}
