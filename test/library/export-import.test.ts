// Tier: long

// Random tables leave through each export of the shell and the console, and come back equal.
// PROPERTY_RUNS sets how many, and PROPERTY_SEED selects others.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, mock, test } from 'node:test';

import * as fc from 'fast-check';

import { fileOf } from '../../console/api/export.ts';
import { isBytes } from '../../src/base/pure/realms.ts';
import { unstyled } from '../../src/base/system/stdio.ts';
import { Client } from '../../src/cli/shell/client.ts';
import { COMMANDS } from '../../src/cli/shell/commands/all.ts';
import { runDotCommand } from '../../src/cli/shell/commands/command.ts';
import { Output } from '../../src/cli/shell/output.ts';
import { PLAIN } from '../../src/cli/shell/row-format.ts';
import { formatRows } from '../../src/cli/shell/rows.ts';
import { Session } from '../../src/cli/shell/session.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { LibraryCluster } from './nodes.ts';

const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
const numRuns = Number(process.env['PROPERTY_RUNS'] ?? 6);

const cluster = await LibraryCluster.start(1);
const url = `http://${cluster.urls[0]}`;
const file = join(await cluster.folder(), 'export');
const client = new Client(portTo({ nodes: [url], discover: false }), 'main');
after(async () => {
  await client[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

let printed = '';
const session = new Session({
  connection: client,
  output: new Output((text) => (printed += isBytes(text) ? String(text) : unstyled(text))),
  level: 'weak',
  timeoutMs: 30_000,
  format: { ...PLAIN, mode: 'csv' },
  stopsWrites: false,
  describe: null,
  onError: (message) => assert.fail(message),
});

async function dot(line) {
  printed = '';
  await runDotCommand({ session, client, commands: COMMANDS, absent: {}, isOver: false }, line);
  return printed;
}

/** Runs statements over Hrana, as the console does, and returns the result of the last. */
async function hrana(...statements) {
  const steps = statements.map((stmt) => ({ stmt: stmt.sql ? stmt : { sql: stmt } }));
  const body = JSON.stringify({
    requests: [{ type: 'batch', batch: { steps } }, { type: 'close' }],
  });
  const { results } = await (await fetch(`${url}/v3/pipeline`, { method: 'POST', body })).json();
  const { step_results, step_errors } = results[0].response.result;
  assert.deepEqual(step_errors.filter(Boolean), []);
  return step_results.at(-1);
}

const SELECT = 'SELECT * FROM source';
const inShell = (format) => async () =>
  formatRows(await session.rowsOf(SELECT), { ...PLAIN, table: 'copy', ...format });
const inConsole = (format) => async () => {
  const { cols, rows } = await hrana(SELECT);
  const parts = [[], ...rows.map((row) => [row])].map((some) => ({ cols, rows: some }));
  return (await fileOf(parts, format)).blob.bytes();
};

const EXACT = {
  'shell csv': inShell({ mode: 'csv' }),
  'shell json': inShell({ mode: 'json' }),
  'console csv': inConsole('exact-csv'),
  'console json': inConsole('json'),
  'console jsonl': inConsole('jsonl'),
};
const FOR_SPREADSHEETS = {
  'shell inert csv': inShell({ mode: 'csv', formulas: 'inert' }),
  'console inert csv': inConsole('csv'),
};

/** Creates the table `source`. A value is SQL, or a parameter of Hrana. */
async function create(types, rows) {
  const definition = types.map((type, at) => `c${at} ${type}`).join();
  const inserts = rows.map((row) => ({
    sql: `INSERT INTO source VALUES (${row.map((value) => (value.type ? '?' : value)).join()})`,
    args: row.filter((value) => value.type),
  }));
  await hrana('DROP TABLE IF EXISTS source', `CREATE TABLE source (${definition})`, ...inserts);
  return `CREATE TABLE copy (${definition})`;
}

const rowsOf = async (table) => (await hrana(`SELECT * FROM ${table} ORDER BY rowid`)).rows;

/** Imports the file into `copy`, and returns its rows and what the import has said. */
async function imported(definition, flags) {
  await hrana('DROP TABLE IF EXISTS copy', definition ?? 'SELECT 1');
  const stderr = mock.method(process.stderr, 'write', () => true);
  try {
    await dot(`.import ${flags} ${file} copy`);
  } finally {
    stderr.mock.restore();
  }
  const notes = stderr.mock.calls.map((call) => call.arguments[0]).join('');
  return { rows: await rowsOf('copy'), notes };
}

const text = (value) => ({ type: 'text', value });
const LOOKALIKES = [
  ['', ' ', '1', '-0', '007', '1.0', '1.10', '1e3', ' 2', '1,5', '1,234.5', '48.137', 'NULL'],
  ['NA', 'NaN', 'Infinity', '-Infinity', "x'00'", "X''", '=1+1', '+47 1', '- a, b', '# a', '#1'],
  ['[1,0]', '{"a":1}', 'true', '2024-01-02', 'a;b;c', 'a|b', 'Total', '9223372036854775808'],
].flat();
const CHARACTERS = Array.from('ab1,;\t"\'\\\r\n #é😀\0\uFEFF');
const TEXT = fc
  .oneof(
    fc.constantFrom(...LOOKALIKES),
    fc.string({ unit: fc.constantFrom(...CHARACTERS), maxLength: 6 }),
  )
  .map(text);
const INTEGER = fc.oneof(fc.bigInt(-9n, 9n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)).map(String);
const REAL = fc.oneof(
  fc
    .oneof(
      fc.double({ noNaN: true, noDefaultInfinity: true }),
      fc.nat(),
      fc.nat().map((n) => n / 1000),
    )
    .map((value) => ({ type: 'float', value: value + 0 })),
  fc.constantFrom('9e999', '-9e999', '1e20', '1e21', '1152921504606846976.0'),
);
const BLOB = fc
  .uint8Array({ maxLength: 4 })
  .map((bytes) => `x'${Buffer.from(bytes).toString('hex')}'`);
const KINDS = [TEXT, INTEGER, REAL, BLOB];
/** Where a column may hold numbers, `"1,234.5"` is one, because spreadsheets write them so. */
const UNTYPED = KINDS.with(
  0,
  TEXT.filter(({ value }) => !/\d,\d|^\s*,\d/.test(value)),
);
const vectorOf = (name) =>
  fc.array(fc.integer(), { minLength: 2, maxLength: 2 }).map((all) => `${name}('[${all.join()}]')`);

/** Each type, and the values that it is meant for. */
const TYPES = Object.entries({
  '': UNTYPED,
  ANY: UNTYPED,
  TEXT: [TEXT],
  'VARCHAR(9)': [TEXT],
  JSON: [TEXT],
  DATETIME: [TEXT, INTEGER, REAL],
  BOOLEAN: [INTEGER],
  INTEGER: [INTEGER],
  REAL: [REAL],
  'DECIMAL(9,2)': [INTEGER, REAL],
  BLOB: UNTYPED,
  'BLOB(16)': [BLOB],
  LONGBLOB: [BLOB],
  'VARBINARY(16)': [BLOB],
  'F32_BLOB(2)': [vectorOf('vector32')],
  'FLOAT32(2)': [vectorOf('vector32')],
  'FLOAT64(2)': [vectorOf('vector64')],
  'F8_BLOB(2)': [vectorOf('vector8')],
  'FLOAT1BIT(2)': [vectorOf('vector1bit')],
});

/** A table with some of the types. `kindsOf` returns the kinds of values that a column may have. */
function tables(kindsOf, minLength) {
  const columns = fc.shuffledSubarray(TYPES, { minLength });
  const valuesOf = ([, meant]) =>
    fc
      .subarray(kindsOf(meant), { minLength: 1 })
      .chain((kinds) =>
        fc.array(fc.oneof(fc.constant('NULL'), ...kinds, ...kinds), { minLength: 4 }),
      );
  return columns.chain((some) =>
    fc.tuple(fc.integer({ min: 1, max: 4 }), ...some.map(valuesOf)).map(([count, ...values]) => ({
      types: some.map(([type]) => type),
      rows: Array.from({ length: count }, (_, at) => values.map((column) => column[at])),
    })),
  );
}

const anyTables = tables((meant) => [...new Set([...meant, ...KINDS])], 1);
const usualTables = tables((meant) => meant, TYPES.length);
const settings = { seed, numRuns, endOnFailure: true };

test('with --exact, any values come back, in an equal table and in a new one', async () => {
  const property = fc.property(anyTables, async ({ types, rows }) => {
    const definition = await create(types, rows);
    const expected = await rowsOf('source');
    for (const [name, exported] of Object.entries(EXACT)) {
      writeFileSync(file, await exported());
      for (const table of [definition, null])
        assert.deepEqual((await imported(table, '--exact')).rows, expected, `${name} ${table}`);
    }
  });
  await fc.assert(property, settings);
});

test('without options, the values that each type is meant for come back', async () => {
  const property = fc.property(usualTables, async ({ types, rows }) => {
    const definition = await create(types, rows);
    const expected = await rowsOf('source');
    for (const [name, exported] of Object.entries({ ...EXACT, ...FOR_SPREADSHEETS })) {
      writeFileSync(file, await exported());
      assert.deepEqual((await imported(definition, '--infer')).rows, expected, name);
    }
  });
  await fc.assert(property, settings);
});

test('without options, other values come back, or the import names its guess', async () => {
  const property = fc.property(anyTables, async ({ types, rows }) => {
    const definition = await create(types, rows);
    const expected = await rowsOf('source');
    for (const [name, exported] of Object.entries({ ...EXACT, ...FOR_SPREADSHEETS })) {
      writeFileSync(file, await exported());
      const result = await imported(definition, '--infer --header yes').catch(
        (error: unknown) => error,
      );
      if (result instanceof Error) assert.match(result.message, /[Uu]se --/, name);
      else if (result.notes === '') assert.deepEqual(result.rows, expected, name);
    }
  });
  await fc.assert(property, settings);
});

test('any values come back from the mode insert and from a dump', async () => {
  const property = fc.property(anyTables, async ({ types, rows }) => {
    const definition = await create(types, rows);
    const expected = await rowsOf('source');
    await hrana('DROP TABLE IF EXISTS copy', definition);
    writeFileSync(file, await inShell({ mode: 'insert' })());
    await dot(`.read ${file}`);
    assert.deepEqual(await rowsOf('copy'), expected);
    await dot(`.output ${file}`);
    await dot('.dump source');
    await dot('.output');
    await hrana('DROP TABLE source');
    await dot(`.read ${file}`);
    assert.deepEqual(await rowsOf('source'), expected);
  });
  await fc.assert(property, settings);
});

test('.import fills an indexed column of vectors from an export, and from their text', async () => {
  for (const [type, convert] of [
    ['F32_BLOB(2)', 'vector32'],
    ['FLOAT64(2)', 'vector64'],
  ]) {
    const definition = await create(
      ['INTEGER', type],
      [
        ['1', `${convert}('[1,0.1]')`],
        ['2', 'NULL'],
      ],
    );
    const files = [
      await EXACT['shell csv'](),
      'c0,c1\n1,"[1, 0.1]"\n2,\n',
      '{"c0":1,"c1":[1,0.1]}{"c0":2}',
    ];
    for (const content of files) {
      writeFileSync(file, content);
      await hrana(
        'DROP TABLE IF EXISTS copy',
        definition,
        'CREATE INDEX near ON copy (libsql_vector_idx(c1))',
      );
      await dot(`.import --header yes ${file} copy`);
      assert.deepEqual(await rowsOf('copy'), await rowsOf('source'));
    }
  }
});
