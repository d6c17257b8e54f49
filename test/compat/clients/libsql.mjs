import { clientOf } from './client-of.mjs';

/** Test adapter for `@libsql/client`. The URL scheme selects HTTP or WebSocket. */
export function open(target) {
  const client = clientOf(target);
  return {
    create: (table) => client.execute(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, value TEXT)`),
    insert: (table, value) =>
      client.execute({ sql: `INSERT INTO ${table} (value) VALUES (?)`, args: [value] }),
    values: async (table) => {
      const { rows } = await client.execute(`SELECT value FROM ${table} ORDER BY id`);
      return rows.map((row) => row.value);
    },
    transact: async (table, values, commits) => {
      const transaction = await client.transaction('write');
      try {
        for (const value of values) {
          await transaction.execute({
            sql: `INSERT INTO ${table} (value) VALUES (?)`,
            args: [value],
          });
        }
        if (commits) await transaction.commit();
        else await transaction.rollback();
      } finally {
        transaction.close();
      }
    },
    close: () => client.close(),
  };
}
