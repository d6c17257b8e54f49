import type { Change } from '../catalog/ask.ts';
import { type Parts, STEP_MS } from './parts.ts';

/** It fails, and changes nothing, if that was done before. */
const SCHEMA: readonly Change[] = [
  [
    `CREATE TABLE teams (
     id INTEGER PRIMARY KEY,
     copies INTEGER NOT NULL,
     nodes TEXT NOT NULL
   ) STRICT`,
  ],
  ['CREATE TABLE drains (incarnation TEXT PRIMARY KEY) STRICT'],
  ['ALTER TABLE databases ADD COLUMN team INTEGER'],
  ['ALTER TABLE databases ADD COLUMN placement TEXT'],
  ['ALTER TABLE databases ADD COLUMN placed INTEGER NOT NULL DEFAULT 0'],
];

/** Adds the tables and columns for placement, unless the catalog has them. */
export async function addPlacement({ table, agent }: Parts): Promise<void> {
  if (table.has('teams')) return;
  const tried = table.change(SCHEMA, STEP_MS);
  await Promise.allSettled([tried]);
  await agent.catchUp(STEP_MS);
  if (!table.has('teams')) await tried;
}
