// node prisma.mjs FILE: uses Prisma's client through its adapter for better-sqlite3.

import assert from 'node:assert/strict';

import { PrismaBetterSqlite3 } from '@prisma/adapter-better-sqlite3';

import { PrismaClient } from './node_modules/.generated/index.js';

const adapter = new PrismaBetterSqlite3({ url: `file:${process.argv[2]}` });
const prisma = new PrismaClient({ adapter });
await prisma.$executeRaw`CREATE TABLE Author (id INTEGER PRIMARY KEY AUTOINCREMENT,
  name TEXT NOT NULL UNIQUE, born DATETIME NOT NULL, sold BIGINT NOT NULL, photo BLOB)`;
await prisma.$executeRaw`CREATE TABLE Book (id INTEGER PRIMARY KEY AUTOINCREMENT,
  title TEXT NOT NULL, authorId INTEGER NOT NULL REFERENCES Author ON DELETE CASCADE)`;

const ada = { name: 'Ada', born: new Date(0), sold: 2n ** 60n, photo: Uint8Array.of(0, 255) };
const books = { create: [{ title: 'Notes' }, { title: 'Letters' }] };
await prisma.author.create({ data: { ...ada, books } });
const found = await prisma.author.findFirst({ include: { books: { select: { title: true } } } });
assert.deepEqual(found, { id: 1, ...ada, books: books.create });

await assert.rejects(prisma.author.create({ data: ada }), { code: 'P2002' });
await assert.rejects(prisma.book.create({ data: { title: 'x', authorId: 9 } }), { code: 'P2003' });
const undone = prisma.$transaction(async (transaction) => {
  await transaction.book.deleteMany();
  throw new Error('undo');
});
await assert.rejects(undone, /undo/);
assert.equal(await prisma.book.count(), 2);
await prisma.$transaction([prisma.author.delete({ where: { id: 1 } })]);
assert.equal(await prisma.book.count(), 0);

// Only quorlite has this function.
console.log(JSON.stringify(await prisma.$queryRaw`SELECT typeof(uuid7()) AS type`));
await prisma.$disconnect();
