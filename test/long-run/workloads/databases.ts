/** What several workloads do with their databases. */
import { must } from '../../../src/base/pure/assert.ts';
import { CONSEQUENCES } from '../../../src/base/pure/error-table.ts';
import { hasCode, QuorliteError } from '../../../src/base/pure/errors.ts';
import type { DatabaseInfo } from '../../../src/sdk/api/databases.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';

/** The window of each database's history. It is short, so that the use of disks levels off. */
export const HISTORY_MS = 120_000;

/** The setting `copies` of a database that is on some nodes only. */
export const COPIES = 3;

/** Creates a database with a short history, and runs `statements` in it. */
export async function createDatabase(
  client: Quorlite,
  name: string,
  statements: readonly string[],
): Promise<void> {
  await client.databases.create(name, { historyMs: HISTORY_MS });
  await client.database(name).batch(statements);
}

/** Drops the databases whose names match the pattern `match`, except those in `kept`. */
export async function dropOthers(
  client: Quorlite,
  match: string,
  kept: readonly string[],
): Promise<void> {
  for (const { name } of await client.databases.list({ match })) {
    if (kept.includes(name)) continue;
    await client.databases.drop(name).catch((error: unknown) => {
      if (!hasCode(error, 'unknown-database')) throw error;
    });
  }
}

/** Returns the sorted ids of the nodes that have a copy, according to the catalog. */
export function nodesOf({ name, nodes }: DatabaseInfo): readonly string[] {
  return must(nodes, () => `The list has no nodes for ${name}`).toSorted();
}

/** Whether `error` promises that the request has changed nothing. */
export function isRefusal(error: unknown): boolean {
  return error instanceof QuorliteError && CONSEQUENCES[error.code].effect === 'none';
}

/** Numbered values in a table, whose content a workload knows and compares. */
export type Items = ReadonlyMap<number, number>;

/** Creates the table of `Items`. */
export const ITEM_TABLE = 'CREATE TABLE item (slot INTEGER PRIMARY KEY, value INTEGER)';

/** The number of rows to which the table of `Items` grows. */
export const SLOTS = 20;

/** Stores one item, and returns the log index of the write. */
export async function writeItem(
  database: Quorlite,
  { slot, value }: { readonly slot: number; readonly value: number },
): Promise<number> {
  const { index } = await database.execute`REPLACE INTO item VALUES (${slot}, ${value})`;
  return index;
}

/** Reads all items, in the form of `formatItems`. */
export async function readItems(database: Quorlite): Promise<string> {
  const rows = await database.query<{ slot: number; value: number }>`SELECT * FROM item`;
  return formatItems(new Map(rows.map(({ slot, value }) => [slot, value])));
}

/** Returns a text that is equal for equal items. */
export function formatItems(items: Items): string {
  return JSON.stringify([...items].toSorted(([one], [other]) => one - other));
}
