/** The two ends of a database: a drop, which can be undone, and its erasure, which cannot. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { erase, unplan } from '../catalog/transitions.ts';
import { keepVolume } from '../catalog/volume-rules.ts';
import type { LoadParts } from '../history/publish.ts';
import { warningsOf } from '../history/undos.ts';

/** Gives up the restore of a name, if that is still planned. Returns whether it was. */
export async function dropPlanned(
  { agent, table }: LoadParts,
  name: string,
  timeoutMs: number,
): Promise<boolean> {
  if (!agent.catalog.planned.has(name)) return false;
  if ((await table.change(unplan(name), timeoutMs)).rowsAffected === 0) return false;
  await agent.tryCatchUp(timeoutMs);
  return true;
}

/** Drops a database. Returns a warning if no node has reserved its undo. */
export async function dropDatabase(
  { operations, undos }: LoadParts,
  name: string,
  force: boolean,
): Promise<readonly string[]> {
  let warnings: readonly string[] = [];
  await operations.run([name], force, async () => {
    const named = operations.get(name);
    const remedy = 'Delete its file instead. If the volume is not needed, use the option "force"';
    if (!force) keepVolume(named.record, { verb: 'drop', remedy });
    const isForced = await operations.mustForce(named, force);
    warnings = warningsOf(name, await undos.reserve(named.record, 'undo'));
    return { kind: 'drop', old: named.record, name: null, isForced, copy: null };
  });
  return warnings;
}

/** Makes the nodes delete the dropped databases of a name. @throws {QuorliteError} if none */
export async function eraseDropped(
  { agent, node, table, operations }: LoadParts,
  name: string,
  timeoutMs: number,
): Promise<void> {
  await node.writeBarrier.pass(timeoutMs);
  await operations.settle([name], timeoutMs);
  const { rowsAffected } = await table.change(erase(name), timeoutMs);
  if (rowsAffected > 0) return agent.tryCatchUp(timeoutMs);
  const text = `Cannot erase ${name}: no dropped database has that name`;
  if (!agent.named.has(name)) throw new QuorliteError('unknown-database', text);
  throw new QuorliteError('invalid-request', `${text}. Drop it first`);
}
