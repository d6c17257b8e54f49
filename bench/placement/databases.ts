import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { inTurns } from '../tenant-cluster.ts';

/** The number of databases in each cluster. Set the variable `DATABASES` for a shorter run. */
export const DATABASES: number = Number(process.env['DATABASES'] ?? 300);

/** Returns the name of a database by its number, modulo `DATABASES`. */
export function nameOf(at: number): string {
  return `db-${at % DATABASES}`;
}

/** Creates the databases, each with three copies. */
export function createDatabases(root: Quorlite): Promise<void> {
  return inTurns(DATABASES, 4, (at) => root.databases.create(nameOf(at), { copies: 3 }));
}
