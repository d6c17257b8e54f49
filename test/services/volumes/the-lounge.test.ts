// Tier: service

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../cluster/nodes.ts';
import {
  type Application,
  type Check,
  formOf,
  HttpApi,
  installed,
  PASSWORD,
  PORT,
  WORK,
} from './application.ts';
import { instanceTest } from './instance-trial.ts';
import { LoungeSession } from './lounge-session.ts';
import { volumeTest } from './trial.ts';

const PACKAGE = installed('the-lounge', 'node_modules/thelounge');
const LOUNGE = `${process.execPath} --require ./no-updates.cjs ${PACKAGE}/index.js`;

/** The Lounge has no setting that turns its update check off. */
const NO_UPDATES = `require('${PACKAGE}/dist/server/plugins/changelog')
  .default.checkForUpdates = () => {};`;

const SETTINGS = `{ host: '127.0.0.1', port: ${PORT}, fileUpload: { enable: true } }`;

/** The test's own address in its private network. */
const IRC = { host: '10.77.0.254', port: 6667 };

const api = new HttpApi();
const ircClients = new Set<Socket>();
let token = '';
/** The last acknowledged password, and any that was sent after it. */
let passwords = [PASSWORD];

const lounge: Application = {
  name: 'the-lounge',
  volumes: ['lounge'],
  excludes: [],
  command: `if [ ! -e lounge/users ]; then
      mkdir lounge/users
      echo "module.exports = ${SETTINGS}" > lounge/config.js
      ${LOUNGE} add tester --save-logs --password ${PASSWORD}
    fi
    exec ${LOUNGE} start`,
  env: { THELOUNGE_HOME: `${WORK}/lounge` },
  deploy: (directory) => writeFileSync(join(directory, 'no-updates.cjs'), NO_UPDATES),
  health: '/',
  databases: { tester: 'lounge/logs/tester.sqlite3' },
  setUp: async (url) => {
    createServer(onIrcClient).listen(IRC).unref();
    using session = await logIn(url);
    token = session.token;
    await session.ask('network:new', { ...IRC, name: 'test', nick: 'tester' }, 'network');
  },
  actions: { upload, row: receiveMessage, account: changeAccount },
};

volumeTest(import.meta.filename, lounge);
instanceTest(import.meta.filename, lounge);

/**
 * The Lounge answers before it has written and closed the file, so a fault can lose an answered
 * upload. This counts one only when it can be read back, and a later message is stored.
 */
async function upload(url: string, name: string): Promise<Check> {
  using session = await LoungeSession.open(url, { token });
  const ticket = await session.ask<string>('upload:auth', null, 'upload:auth');
  const stored = await api.json('POST', `${url}/uploads/new/${ticket}`, formOf('file', name));
  const check = api.serves(`/${stored.url}`, name);
  await until('the file', async () => {
    // This ends the wait if the machine has failed.
    await session.ask('setting:get', null, 'setting:all');
    return check(url).catch(() => null);
  });
  await receiveMessage(url, name);
  return check;
}

/** A message from IRC counts as acknowledged when a search finds it. */
async function receiveMessage(url: string, name: string): Promise<Check> {
  using session = await LoungeSession.open(url, { token });
  const told = new Set<Socket>();
  await until('the message', async () => {
    for (const client of ircClients.difference(told)) {
      client.write(`:friend!friend@test PRIVMSG tester :${name}\r\n`);
      told.add(client);
    }
    await delay(50);
    return (await finds(session, name)) || null;
  });
  return async (later) => {
    using reader = await LoungeSession.open(later, { token });
    assert.ok(await finds(reader, name));
  };
}

/**
 * Logs in, changes a setting, and changes the password. The Lounge keeps the first two in memory
 * for up to 20 s, but saves them with a password.
 */
async function changeAccount(url: string, name: string): Promise<Check> {
  using session = await logIn(url);
  await session.ask('setting:set', { name, value: 'set' }, 'setting:new');
  const change = { old_password: passwords[0], new_password: name, verify_password: name };
  passwords.push(name);
  assert.deepEqual(await session.ask('change-password', change, 'change-password'), {
    success: true,
  });
  passwords = [name];
  return async (later) => {
    using reader = await LoungeSession.open(later, { token: session.token });
    const settings = await reader.ask<Record<string, string>>('setting:get', null, 'setting:all');
    assert.equal(settings[name], 'set');
  };
}

/** Rejects if the password has gone back to a replaced one. */
async function logIn(url: string): Promise<LoungeSession> {
  const attempts = passwords.map(async (password) => {
    const session = await LoungeSession.open(url, { password });
    passwords = [password];
    return session;
  });
  return Promise.any(attempts);
}

async function finds(session: LoungeSession, searchTerm: string): Promise<boolean> {
  const query = { searchTerm, offset: 0 };
  const { results } = await session.ask<{ results: unknown[] }>('search', query, 'search:results');
  return results.length > 0;
}

function onIrcClient(client: Socket): void {
  ircClients.add(client);
  client.on('error', () => client.destroy());
  client.on('close', () => ircClients.delete(client));
  client.resume().unref();
  client.write(':test 001 tester :Welcome\r\n');
}
