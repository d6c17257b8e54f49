/** The path of a Python program that writes with the default settings of `sqlite3`. */
export const PYTHON_APPLICATION: string = `${import.meta.dirname}/application.py`;

/** The tables to which it writes. */
export const PYTHON_TABLES = `CREATE TABLE entry (id TEXT PRIMARY KEY, amount);
  CREATE TABLE shared (key INTEGER PRIMARY KEY, id)`;
