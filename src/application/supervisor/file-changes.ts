/**
 * Does to the databases what the application has just done to their placeholders. A path keeps its
 * database, so a rename copies the content, and then drops the source. If that is interrupted, the
 * source still has its data, and the target cannot be opened or has the data too.
 */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { FileDatabases, FileParts } from './file-databases.ts';
import type { FileMarks } from './file-marks.ts';
import type { FileRecord } from './file-records.ts';
import { FileConflict } from './file-state.ts';
import type { LocalFiles } from './local-files.ts';

/** A call of the file system. Its paths are absolute, without links, and may be folders. */
export interface FileChange {
  /** What was copied, renamed or deleted. Null if data was written. */
  readonly from: string | null;
  /** What was created or replaced. Null for a deletion. */
  readonly to: string | null;
  readonly removesSource: boolean;
}

/** What a change is applied with. */
export interface ChangeContext {
  readonly parts: FileParts;
  readonly databases: FileDatabases;
  readonly marks: FileMarks;
  readonly local: LocalFiles;
  readonly tenure: Tenure;
}

/** Resolves when the cluster has the change. @throws {QuorliteError} */
export async function applyFileChange(context: ChangeContext, change: FileChange): Promise<void> {
  const { databases, marks, local } = context;
  const { from, to, removesSource } = change;
  const targets = new Set(markedUnder(marks, to).map(({ path }) => path));
  const removed: FileRecord[] = [];
  for (const { path, rest } of markedUnder(marks, from)) {
    const record = must(await databases.records.get(path), () => `${path} has no record`);
    const isRemoved = removesSource && (await local.entryAt(path)).kind === 'missing';
    if (isRemoved) {
      marks.marked.delete(path);
      await checkUnshared(context, record);
      removed.push(record);
    }
    if (to === null || local.locate(to + rest) === local.locate(path)) continue;
    const target = local.shorten(to + rest);
    const entry = await local.entryAt(target);
    if (entry.kind !== 'placeholder' || entry.database !== record.database) continue;
    await local.write(target, databases.read(record.database));
    if (isRemoved && !local.isExcluded(target)) targets.add(target);
  }
  for (const path of targets) await replace(context, path);
  for (const record of removed) {
    await checkActive(context);
    await databases.drop(record);
  }
}

/** Returns the placeholders at or under `location`. `rest` leads from there to each. */
function markedUnder(
  { marked }: FileMarks,
  location: string | null,
): { path: string; rest: string }[] {
  if (location === null) return [];
  const found = [...marked].filter(([, one]) => one === location || one.startsWith(`${location}/`));
  return found.map(([path, one]) => ({ path, rest: one.slice(location.length) }));
}

/** Loads the SQLite file that the application has put at a path. */
async function replace(context: ChangeContext, path: string): Promise<void> {
  const { databases, marks, local } = context;
  const entry = await local.entryAt(path);
  if (entry.kind !== 'sqlite') return;
  const record = await databases.claim(path, local);
  const { database } = record;
  if (record.state === 'claimed' && !(await databases.isEmpty(database)))
    throw new FileConflict(path, `the database ${database} has other data`, 'Rename or drop it');
  await checkUnshared(context, record);
  await databases.load(database, readIfActive(context, path));
  marks.mark(await databases.markReady(record), local, { entry, setsAside: false });
}

async function* readIfActive(context: ChangeContext, path: string): AsyncGenerator<Uint8Array> {
  yield* context.local.read(path);
  await checkActive(context);
}

async function checkActive({ parts: { agent }, tenure }: ChangeContext): Promise<void> {
  await agent.catchUp(STEP_MS);
  if (tenure.isOver(agent.catalog))
    throw new QuorliteError('forbidden', 'this copy of the application is no longer active');
}

async function checkUnshared({ databases }: ChangeContext, record: FileRecord): Promise<void> {
  const { path, database } = record;
  const all = await databases.records.of(database);
  const other = all.find((one) => one.path !== path && one.state === 'ready');
  if (other === undefined) return;
  const reason = `${other.path} has the database ${database} too, so its data stays`;
  throw new FileConflict(path, reason, 'Give one of them another database with --file');
}
