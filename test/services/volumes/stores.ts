/** Stores that have no SQLite, each with its own client. Options can follow their commands. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { type Application, PORT, REQUEST_MS } from './application.ts';

export const PLAIN: Pick<Application, 'volumes' | 'excludes' | 'env' | 'databases'> = {
  volumes: ['store'],
  excludes: [],
  env: {},
  databases: {},
};

export async function output(program: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(program, words, { timeout: REQUEST_MS })).stdout.trim();
}

function askRedis(url: string, ...words: string[]): Promise<string> {
  return output('redis-cli', '-h', new URL(url).hostname, '-p', new URL(url).port, ...words);
}

export function sqlClient(database: string): Pick<Application, 'health' | 'setUp' | 'actions'> {
  const login = `user=postgres password=p dbname='${database}'`;
  const sql = (url: string, text: string) =>
    output(
      'psql',
      `host=${new URL(url).hostname} port=${new URL(url).port} ${login}`,
      '-XAtc',
      text,
    );
  return {
    health: async (url) => assert.equal(await sql(url, 'SELECT 1'), '1'),
    setUp: async (url) => void (await sql(url, 'CREATE TABLE t (name VARCHAR PRIMARY KEY)')),
    actions: {
      async row(url, name) {
        await sql(url, `INSERT INTO t VALUES ('${name}')`);
        return async (later) =>
          assert.equal(await sql(later, `SELECT name FROM t WHERE name = '${name}'`), name);
      },
    },
  };
}

export const redis: Application = {
  ...PLAIN,
  name: 'redis',
  command: `exec redis-server --bind 127.0.0.1 --port ${PORT} --dir store --appendonly yes`,
  health: async (url) => assert.equal(await askRedis(url, 'PING'), 'PONG'),
  actions: {
    async key(url, name) {
      assert.equal(await askRedis(url, 'SET', name, name), 'OK');
      return async (later) => assert.equal(await askRedis(later, 'GET', name), name);
    },
  },
};

export const postgresql: Application = {
  ...PLAIN,
  ...sqlClient('postgres'),
  name: 'postgresql',
  flags: ['--stop-signal=SIGINT'],
  command: `chown postgres store; rm -f store/data/postmaster.pid
    bin=$(ls -d /usr/lib/postgresql/*/bin | tail -1)
    as="setpriv --reuid postgres --regid postgres --init-groups $bin"
    test -e store/data || $as/initdb --data-checksums -A trust store/data
    exec $as/postgres -D store/data -h 127.0.0.1 -p ${PORT} -k ''`,
};
