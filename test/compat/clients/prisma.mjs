import { PrismaLibSql } from '@prisma/adapter-libsql';

const TEXT = { scalarType: 'string', arity: 'scalar' };

/** Calls Prisma's libSQL adapter the way Prisma's engine does. */
export function open(url) {
  const connected = new PrismaLibSql({ url }).connect();
  const insertOf = (table, value) => ({
    sql: `INSERT INTO ${table} (value) VALUES (?)`,
    args: [value],
    argTypes: [TEXT],
  });
  return {
    create: async (table) =>
      (await connected).executeScript(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, value TEXT)`),
    insert: async (table, value) => (await connected).executeRaw(insertOf(table, value)),
    values: async (table) => {
      const sql = `SELECT value FROM ${table} ORDER BY id`;
      const { rows } = await (await connected).queryRaw({ sql, args: [], argTypes: [] });
      return rows.map(([value]) => value);
    },
    transact: async (table, values, commits) => {
      const transaction = await (await connected).startTransaction();
      for (const value of values) await transaction.executeRaw(insertOf(table, value));
      if (commits) await transaction.commit();
      else await transaction.rollback();
    },
    close: async () => (await connected).dispose(),
  };
}
