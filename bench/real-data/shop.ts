/** The database of a shop: customers, products, and 30 sales of about 170 bytes per customer. */
import { DatabaseSync } from 'node:sqlite';

/** A SQLite file with that data. */
export interface Shop {
  readonly file: string;
  readonly customers: number;
  readonly sales: number;
}

/** Returns a whole number from 1 to `max`. */
export type Draw = (max: number) => number;

/** The number of products, at every size. */
export const PRODUCTS = 10_000;

const CUSTOMERS_PER_MEGABYTE = 175;
const SALES_PER_CUSTOMER = 30;
const NOTE_LENGTH = 145;

const SCHEMA = `
  CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT, region INTEGER, balance INTEGER);
  CREATE TABLE products(id INTEGER PRIMARY KEY, name TEXT, price INTEGER, stock INTEGER);
  CREATE TABLE sales(
    id INTEGER PRIMARY KEY, customer INTEGER, product INTEGER, day INTEGER, amount INTEGER,
    note TEXT
  );
  CREATE TABLE payments(id INTEGER PRIMARY KEY, customer INTEGER, amount INTEGER, note TEXT);
  CREATE TABLE documents(id INTEGER PRIMARY KEY, body TEXT)`;

/** Returns a generator that gives the same numbers for the same seed, which must be positive. */
export function seeded(seed: number): Draw {
  let state = seed;
  return (max) => {
    state = (state * 48_271) % 2_147_483_647;
    return 1 + (state % max);
  };
}

const PROSE = makeProse();

/** Returns text of made-up words, which compresses about as well as prose. */
export function textOf(length: number, draw: Draw): string {
  const start = draw(PROSE.length - length);
  return PROSE.slice(start, start + length);
}

/** Creates the file, with about that size. The sales of one customer are spread all over it. */
export function createShop(file: string, megabytes: number): Shop {
  const customers = Math.ceil(megabytes * CUSTOMERS_PER_MEGABYTE);
  const sales = customers * SALES_PER_CUSTOMER;
  const draw = seeded(1);
  using db = new DatabaseSync(file);
  db.exec(`PRAGMA journal_mode = OFF; BEGIN; ${SCHEMA}`);
  const customer = db.prepare('INSERT INTO customers VALUES(NULL, ?, ?, 0)');
  for (let at = 0; at < customers; at++) customer.run(textOf(24, draw), draw(50));
  const product = db.prepare('INSERT INTO products VALUES(NULL, ?, ?, 1000000)');
  for (let at = 0; at < PRODUCTS; at++) product.run(textOf(40, draw), draw(10_000));
  const sale = db.prepare('INSERT INTO sales VALUES(NULL, ?, ?, ?, ?, ?)');
  for (let at = 0; at < sales; at++)
    sale.run(draw(customers), draw(PRODUCTS), draw(365), draw(10_000), textOf(NOTE_LENGTH, draw));
  db.exec('CREATE INDEX sales_by_customer ON sales(customer); COMMIT');
  return { file, customers, sales };
}

function makeProse(): string {
  const draw = seeded(2);
  const letter = (): string => String.fromCodePoint(96 + draw(26));
  const word = (): string => Array.from({ length: 2 + draw(7) }, letter).join('');
  const words = Array.from({ length: 5000 }, word);
  return Array.from({ length: 1_000_000 }, () => words[draw(draw(words.length)) - 1]).join(' ');
}
