// Tier: long

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { heal } from '../../src/cli/demo/killer.ts';
import { makeLocalCluster, type LocalCluster } from '../../src/cli/local-cluster.ts';
import { runProgram } from './program.ts';
import { missingTmux, Terminal } from './terminal.ts';

const missing = await missingTmux();
/** Without tmux the tests are skipped, except in CI, where they fail. */
const skip = missing ?? false;

let cluster: LocalCluster;
let url: string;

before(async () => {
  cluster = await makeLocalCluster({
    nodes: 1,
    directory: null,
    args: ['--log-level', 'error'],
    events: { onLine: () => undefined, onExit: () => undefined },
  });
  await heal(cluster.nodes, new AbortController().signal);
  url = cluster.urls[0] ?? '';
  const sql =
    "CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO city VALUES (1, 'Oslo')";
  await runProgram(['shell', url, '--command', sql]);
});

after(async () => {
  await cluster[Symbol.asyncDispose]();
});

/** A common table expression that produces rows forever. */
const ENDLESS = 'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n)';

test('the shell in a terminal: lines, completion, history and .quit', { skip }, async () => {
  await using terminal = await Terminal.start(['shell', url]);
  await terminal.shows('quorlite>');
  // Send the tab, and wait for the echo before typing more. If the shell read the tab and later
  // input at once, it would treat them as pasted text and insert a literal tab.
  await terminal.type('select na\t');
  await terminal.shows('select na');
  await terminal.type('me', 'Enter');
  await terminal.shows('...>');
  await terminal.type('fro', 'Tab');
  await terminal.shows('...> from');
  await terminal.type(' ci', 'Tab');
  await terminal.shows('from city');
  await terminal.type(';', 'Enter');
  await terminal.shows('+\nquorlite>');
  await terminal.type('', 'Up');
  const table = '+------+\n| name |\n+------+\n| Oslo |\n+------+\n';
  const screen = await terminal.shows(`${table}quorlite> select name from city;`);
  assert.equal(
    screen,
    `Connected to ${url}. End statements with ";". Type .help for help.\n` +
      'quorlite> select name\n     ...> from city;\n' +
      `${table}quorlite> select name from city;`,
  );
  await terminal.type('', 'C-c');
  await terminal.shows('city;^C\nquorlite>');
  await terminal.type('.qui', 'Tab', 'Enter');
  assert.equal(await terminal.ended(), 0);
});

test('Ctrl-C cancels a query, and rolls back a running write', { skip }, async () => {
  await using terminal = await Terminal.start(['shell', url]);
  await terminal.shows('quorlite>');
  await terminal.type(`${ENDLESS} SELECT count(*) FROM n;`, 'Enter');
  await terminal.shows(' s, Ctrl-C stops it');
  await terminal.type('', 'C-c');
  await terminal.shows('^C\nError: interrupted\nquorlite>');
  await terminal.type(`INSERT INTO city (name) ${ENDLESS} SELECT x FROM n;`, 'Enter');
  await terminal.shows(' s, Ctrl-C stops it');
  await terminal.type('', 'C-c');
  await terminal.shows('^C\nError: interrupted\nquorlite>');
  // This write would block if the cancelled write were still running.
  await terminal.type("INSERT INTO city VALUES (2, 'Bergen');", 'Enter');
  await terminal.shows('1 row affected\nquorlite>');
  await terminal.type('.mode list', 'Enter');
  await terminal.shows('.mode list\nquorlite>');
  await terminal.type('SELECT count(*) FROM city;', 'Enter');
  await terminal.shows('city;\n2\nquorlite>');
});

test('a typing mistake does not let the rest of a transaction commit', { skip }, async () => {
  await using terminal = await Terminal.start(['shell', url, '--mode', 'list']);
  await terminal.shows('quorlite>');
  const enter = async (line: string, answer: string): Promise<void> => {
    await terminal.type(line, 'Enter');
    await terminal.shows(answer);
  };
  await enter('BEGIN;', 'quorlite*>');
  await terminal.type('DELE', 'C-c');
  await terminal.shows('^C\nquorlite*>');
  await enter(
    'DELETE FROM city; SELECT count(*) FROM city; ROLLBACK;',
    '\n0\nRolled back: nothing was changed\nquorlite>',
  );
  await enter('BEGIN;', 'or ROLLBACK\nquorlite*>');
  await enter('.typo', 'End it with ROLLBACK.\nquorlite*>');
  await enter('DELETE FROM city; COMMIT;', 'after an earlier error\nquorlite>');
  await enter(`BEGIN; DELETE FROM city; ${ENDLESS} SELECT count(*) FROM n; ROLLBACK;`, 'stops it');
  await terminal.type('', 'C-c');
  await terminal.shows('Error: interrupted\nquorlite>');
  await enter('UPDATE city SET name = name WHERE id = 1;', '1 row affected\nquorlite>');
});

test("the rqlite-style shell shows rqlite's prompt and needs no semicolons", { skip }, async () => {
  const { host, port } = new URL(url);
  await using terminal = await Terminal.start(['rqlite', '-p', port]);
  await terminal.shows(`${host}>`);
  await terminal.type('SELECT id FROM city WHERE id = 1', 'Enter');
  await terminal.shows(`+----+\n| id |\n+----+\n|  1 |\n+----+\n${host}>`);
  await terminal.type('SELECT missing', 'Enter');
  await terminal.shows(`Error: no such column: missing\n${host}>`);
  await terminal.type('exit', 'Enter');
  assert.equal(await terminal.ended(), 0);
});
