import client from '@libsql/knex-libsql';
import knex from 'knex';

/** Test adapter for Knex with the libSQL dialect. */
export function open(url) {
  const db = knex({ client, connection: { filename: url }, useNullAsDefault: true });
  return {
    create: (name) =>
      db.schema.createTable(name, (table) => {
        table.increments('id');
        table.string('value');
      }),
    insert: (table, value) => db(table).insert({ value }),
    values: async (table) =>
      (await db(table).select('value').orderBy('id')).map((row) => row.value),
    transact: async (table, values, commits) => {
      const transaction = await db.transaction();
      for (const value of values) await transaction(table).insert({ value });
      if (commits) await transaction.commit();
      else await transaction.rollback();
    },
    close: () => db.destroy(),
  };
}
