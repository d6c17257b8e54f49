/**
 * The folder that `quorlite init` writes. No file in it ever changes: each later run adds a folder
 * `update-N`. A run writes its `cluster.json` last, and the newest of those describes the cluster.
 */

import fs from 'node:fs';
import path from 'node:path';

import { messageOf } from '../../../base/pure/errors.ts';
import { initError, type MachineLayout, type PlannedMachine } from './layout.ts';

/** The content of `cluster.json`. */
export interface ClusterRecord {
  readonly format: 1;
  /** A random name, which is also that of the CA. */
  readonly name: string;
  readonly layout: MachineLayout;
  /** The options of `--options` by their TOML keys, as a command line would give them. */
  readonly options: Readonly<Record<string, string>>;
  readonly machines: readonly PlannedMachine[];
  /** How many ids were given out. None is used twice. */
  readonly idsUsed: number;
  /** The newest first. */
  readonly secrets: readonly string[];
  /** The CA's certificate in PEM. */
  readonly ca: string;
  /** The entries of `users.json`, with hashed passwords. */
  readonly users: readonly object[];
}

/** Texts by their relative paths. */
export type FileTexts = Readonly<Record<string, string>>;

const RECORD = 'cluster.json';

/** Creates `directory`, which only this user can read. It leaves nothing behind if that fails. */
export function writeFolder(directory: string, files: FileTexts, record: ClusterRecord): void {
  fs.mkdirSync(path.dirname(directory), { recursive: true });
  fs.mkdirSync(directory, { mode: 0o700 });
  try {
    const all = { ...files, [RECORD]: `${JSON.stringify(record, null, 2)}\n` };
    for (const [name, text] of Object.entries(all)) {
      const file = path.join(directory, name);
      const mode = path.basename(name) === 'install' ? 0o700 : 0o600;
      fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      fs.writeFileSync(file, text, { flag: 'wx', mode, flush: true });
    }
  } catch (error) {
    fs.rmSync(directory, { recursive: true });
    throw initError(messageOf(error));
  }
}

/** Returns the newest record, and the path for the next update. */
export function readFolder(directory: string): {
  readonly record: ClusterRecord;
  readonly next: string;
} {
  if (!fs.existsSync(path.join(directory, RECORD)))
    throw initError(`${directory} has no ${RECORD}. Give --dir the folder that init first wrote`);
  const numbers = fs
    .readdirSync(directory)
    .flatMap((name) => /^update-(\d+)$/.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => b - a);
  const updates = numbers.map((number) => path.join(directory, `update-${number}`, RECORD));
  const file = updates.find((one) => fs.existsSync(one)) ?? path.join(directory, RECORD);
  const next = path.join(directory, `update-${Math.max(0, ...numbers) + 1}`);
  return { record: readRecord(file), next };
}

function readRecord(file: string): ClusterRecord {
  const text = fs.readFileSync(file, 'utf8');
  let record: Partial<ClusterRecord> | null;
  try {
    record = JSON.parse(text) as typeof record;
  } catch {
    // The parser's message would quote the secrets.
    throw initError(`${file} is damaged. Restore it from your backup`);
  }
  if (record?.format === 1) return record as ClusterRecord;
  throw initError(`${file} has an unknown format. Use the version of quorlite that wrote it`);
}
