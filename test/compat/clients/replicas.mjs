import { createClient } from '@libsql/client';
import { connect } from '@tursodatabase/sync';

/** Opens a replica of `@tursodatabase/sync`. */
export async function turso(path, url, options = {}) {
  const db = await connect({ path, url, ...options });
  return {
    sync: () => db.pull(),
    rows: async (sql) => (await (await db.prepare(sql)).all()).map((row) => Object.values(row)),
    write: async (sql) => {
      await db.exec(sql);
      await db.push();
    },
    writeLocally: (sql) => db.exec(sql),
    push: () => db.push(),
    close: () => db.close(),
  };
}

/** Opens a replica of `@libsql/client`. Its calls block the thread while they use the network. */
export async function libsql(path, syncUrl, options = {}) {
  const client = createClient({ url: `file:${path}`, syncUrl, ...options });
  await client.sync();
  return {
    sync: () => client.sync(),
    rows: async (sql) => (await client.execute(sql)).rows.map((row) => Array.from(row)),
    write: (sql) => client.execute(sql),
    close: () => client.close(),
  };
}
