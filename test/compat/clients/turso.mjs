import { connect } from '@tursodatabase/serverless';

/** Test adapter for `@tursodatabase/serverless`. */
export function open(url) {
  const client = connect({ url });
  const run = async (sql, ...values) => (await client.prepare(sql)).run(values);
  return {
    create: (table) => client.exec(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, value TEXT)`),
    insert: (table, value) => run(`INSERT INTO ${table} (value) VALUES (?)`, value),
    values: async (table) => {
      const statement = await client.prepare(`SELECT value FROM ${table} ORDER BY id`);
      return (await statement.all()).map((row) => row.value);
    },
    transact: async (table, values, commits) => {
      const transaction = client.transaction(async () => {
        for (const value of values) await run(`INSERT INTO ${table} (value) VALUES (?)`, value);
        if (!commits) throw new Error('roll back');
      });
      await transaction().catch((error) => {
        if (error.message !== 'roll back') throw error;
      });
    },
    close: () => client.close(),
  };
}
