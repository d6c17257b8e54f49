import rqlite from 'rqlite-js';

export const { BackupApiClient, DataApiClient } = rqlite;

/** Test adapter for rqlite-js, which sends each transaction as a single request. */
export function open(url) {
  const client = new DataApiClient(url);
  const run = async (...asked) => {
    const results = await client.execute(...asked);
    if (results.hasError()) throw results.getFirstError();
  };
  const insertInto = (table, value) => [`INSERT INTO ${table} (value) VALUES (?)`, value];
  return {
    create: (table) => run(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, value TEXT)`),
    insert: (table, value) => run([insertInto(table, value)]),
    values: async (table) => {
      const results = await client.query(`SELECT value FROM ${table} ORDER BY id`);
      return results.toArray().map((row) => row.value);
    },
    transact: async (table, values, commits) => {
      const statements = values.map((value) => insertInto(table, value));
      const all = commits ? statements : [...statements, 'roll back'];
      await run(all, { transaction: true }).catch((error) => {
        if (commits || !error.message.startsWith('near "roll"')) throw error;
      });
    },
    close: () => {},
  };
}
