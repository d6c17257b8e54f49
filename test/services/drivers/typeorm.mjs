// node typeorm.mjs FILE: uses TypeORM's driver for better-sqlite3.

import assert from 'node:assert/strict';

import { DataSource, EntitySchema } from 'typeorm';

const id = { type: Number, primary: true, generated: true };

/** Opens the file, and changes its tables to have `columns` too. */
function open(columns) {
  const author = new EntitySchema({
    name: 'Author',
    columns: { id, name: { type: String, unique: true }, born: { type: Date }, ...columns },
    relations: {
      books: { type: 'one-to-many', target: 'Book', inverseSide: 'author', cascade: true },
    },
  });
  const book = new EntitySchema({
    name: 'Book',
    columns: { id, title: { type: String } },
    relations: { author: { type: 'many-to-one', target: 'Author', onDelete: 'CASCADE' } },
  });
  const options = { database: process.argv[2], entities: [author, book], synchronize: true };
  return new DataSource({ type: 'better-sqlite3', enableWAL: true, ...options }).initialize();
}

const first = await open({});
const ada = { name: 'Ada', born: new Date(0) };
await first.manager.save('Author', { ...ada, books: [{ title: 'Notes' }] });
await assert.rejects(first.manager.insert('Author', ada), { code: 'SQLITE_CONSTRAINT_UNIQUE' });
const undone = first.transaction(async (manager) => {
  await manager.delete('Author', 1);
  assert.equal(await manager.count('Book'), 0);
  throw new Error('undo');
});
await assert.rejects(undone, /undo/);
await first.destroy();

// TypeORM rebuilds the table for this, with foreign keys off.
const second = await open({ photo: { type: 'blob', nullable: true } });
await second.manager.update('Author', 1, { photo: Buffer.of(0, 255) });
assert.deepEqual(await second.manager.find('Author', { relations: { books: true } }), [
  { id: 1, ...ada, photo: Buffer.of(0, 255), books: [{ id: 1, title: 'Notes' }] },
]);

// Only quorlite has this function.
console.log(JSON.stringify(await second.query('SELECT typeof(uuid7()) AS type')));
await second.destroy();
