// node orm-writer.mjs ORM URL TABLE: writes through one connection until its input ends, and prints
// the outcome of each attempt. An input line makes the next transaction pause for that many ms.

import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

const [name, url, table] = process.argv.slice(2);

/** Each gives `root`, in which `insert` commits alone, and `transact`, which can be nested. */
const ORMS = {
  async knex() {
    const { default: client } = await import('@libsql/knex-libsql');
    const { default: knex } = await import('knex');
    return {
      root: knex({ client, connection: { filename: url }, useNullAsDefault: true }),
      insert: (scope, row) => scope(table).insert(row),
      transact: (scope, run) => scope.transaction(run),
    };
  },
  async typeorm() {
    const { default: Database } = await import('libsql');
    const { DataSource, EntitySchema } = await import('typeorm');
    const columns = { id: { type: Number, primary: true, generated: true } };
    const Row = new EntitySchema({
      name: table,
      columns: { ...columns, attempt: { type: Number }, part: { type: Number } },
    });
    const driver = class extends Database {
      constructor() {
        super(url);
      }
    };
    const options = { type: 'better-sqlite3', database: ':memory:', driver, entities: [Row] };
    return {
      root: (await new DataSource(options).initialize()).manager,
      insert: (scope, row) => scope.insert(Row, row),
      transact: (scope, run) => scope.transaction(run),
    };
  },
  async 'mikro-orm'() {
    const { EntitySchema, MikroORM } = await import('@mikro-orm/libsql');
    const id = { type: 'number', primary: true };
    const properties = { id, attempt: { type: 'number' }, part: { type: 'number' } };
    const Row = new EntitySchema({ name: 'Row', tableName: table, properties });
    return {
      root: (await MikroORM.init({ dbName: url, entities: [Row] })).em.fork(),
      insert: (scope, row) => scope.insert(Row, row),
      transact: (scope, run) => scope.transactional(run),
    };
  },
};

const { root, insert, transact } = await ORMS[name]();
let stallMs = 0;
createInterface({ input: process.stdin })
  .on('line', (line) => (stallMs = Number(line)))
  .on('close', () => process.exit(0));

for (let attempt = 1; ; attempt++) {
  const pauseMs = stallMs;
  stallMs = 0;
  const parts = pauseMs === 0 && attempt % 4 === 0 ? 1 : 2;
  const second = async (scope) => {
    await pause(pauseMs || 5);
    await insert(scope, { attempt, part: 2 });
  };
  const both = async (scope) => {
    await insert(scope, { attempt, part: 1 });
    await (attempt % 2 === 0 ? second(scope) : transact(scope, second));
  };
  const error = await (
    parts === 1 ? insert(root, { attempt, part: 1 }) : transact(root, both)
  ).then(
    () => null,
    ({ message }) => message,
  );
  console.log(JSON.stringify({ attempt, parts, pauseMs, error }));
  await pause(20);
}
