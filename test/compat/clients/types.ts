/** This file compiles only if the result of `toLibsql` is accepted as a libSQL client. */

import type { Client, LibsqlError as OriginalError } from '@libsql/client';
import { LibsqlDialect } from '@libsql/kysely-libsql';
import { drizzle } from 'drizzle-orm/libsql';

import { type LibsqlClient, LibsqlError } from '../../../src/sdk/libsql/index.ts';

export const asClient = (client: LibsqlClient): Client => client;
export const asError = (error: LibsqlError): OriginalError => error;
export const withDrizzle = (client: LibsqlClient): unknown => drizzle(client);
export const withKysely = (client: LibsqlClient): unknown => new LibsqlDialect({ client });
