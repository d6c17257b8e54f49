import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

/** In the test's database, `name` is still optional and has no default. */
export const parent = sqliteTable('parent', {
  id: integer().primaryKey(),
  name: text().notNull().default('x'),
});

/** Its rows would be deleted with those of `parent`. */
export const child = sqliteTable('child', {
  id: integer().primaryKey(),
  parent: integer().references(() => parent.id, { onDelete: 'cascade' }),
});
