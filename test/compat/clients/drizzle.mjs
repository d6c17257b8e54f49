import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';

import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/libsql';
import { migrate } from 'drizzle-orm/libsql/migrator';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

import { clientOf } from './client-of.mjs';

const tableOf = (name) => sqliteTable(name, { id: integer().primaryKey(), value: text() });

/** Test adapter for drizzle-orm. It creates tables with a migration and nests transactions. */
export function open(target) {
  const client = clientOf(target);
  const db = drizzle(client);
  return {
    create: async (name) => {
      const folder = await mkdtemp(path.join(os.tmpdir(), 'quorlite-drizzle-'));
      const tag = `0000_${name}`;
      const entry = { idx: 0, version: '6', when: Date.now(), tag, breakpoints: true };
      const journal = { version: '7', dialect: 'sqlite', entries: [entry] };
      await mkdir(path.join(folder, 'meta'));
      await writeFile(path.join(folder, 'meta/_journal.json'), JSON.stringify(journal));
      await writeFile(
        path.join(folder, `${tag}.sql`),
        `CREATE TABLE ${name} (id INTEGER PRIMARY KEY, value TEXT);\n--> statement-breakpoint\n` +
          `CREATE INDEX ${name}_values ON ${name} (value);`,
      );
      await migrate(db, { migrationsFolder: folder });
      await rm(folder, { recursive: true });
    },
    insert: (name, value) => db.insert(tableOf(name)).values({ value }),
    values: async (name) => {
      const table = tableOf(name);
      return (await db.select().from(table).orderBy(table.id)).map((row) => row.value);
    },
    transact: async (name, values, commits) => {
      const table = tableOf(name);
      const rolledBack = (error) => {
        if (error.message !== 'Rollback') throw error;
      };
      await db
        .transaction(async (outer) => {
          for (const value of values) await outer.insert(table).values({ value });
          await outer
            .transaction(async (inner) => {
              await inner.run(sql`DELETE FROM ${table}`);
              inner.rollback();
            })
            .catch(rolledBack);
          if (!commits) outer.rollback();
        })
        .catch(rolledBack);
    },
    close: () => client.close(),
  };
}
