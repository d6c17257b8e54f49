import type { Change } from './ask.ts';

/** Creates the catalog's table of users. */
export const USERS_TABLE: Change = [
  'CREATE TABLE IF NOT EXISTS users (name TEXT PRIMARY KEY, document TEXT NOT NULL) STRICT',
];
