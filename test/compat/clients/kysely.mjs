import { LibsqlDialect } from '@libsql/kysely-libsql';
import { Kysely } from 'kysely';

import { clientOf } from './client-of.mjs';

/** Test adapter for Kysely with the libSQL dialect. */
export function open(target) {
  const client = clientOf(target);
  const db = new Kysely({ dialect: new LibsqlDialect({ client }) });
  return {
    create: (table) =>
      db.schema
        .createTable(table)
        .addColumn('id', 'integer', (column) => column.primaryKey())
        .addColumn('value', 'text')
        .execute(),
    insert: (table, value) => db.insertInto(table).values({ value }).execute(),
    values: async (table) => {
      const rows = await db.selectFrom(table).select('value').orderBy('id').execute();
      return rows.map((row) => row.value);
    },
    transact: async (table, values, commits) => {
      const transaction = db.transaction().execute(async (inside) => {
        for (const value of values) await inside.insertInto(table).values({ value }).execute();
        if (!commits) throw new Error('roll back');
      });
      await transaction.catch((error) => {
        if (error.message !== 'roll back') throw error;
      });
    },
    close: async () => {
      await db.destroy();
      client.close();
    },
  };
}
