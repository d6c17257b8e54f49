/** Says who can still write to files that are about to be copied, set aside or unmounted. */

import type { Hold, HolderSearch } from '../../process/file-holders.ts';
import { inspectProcesses } from '../../process/process-thread.ts';

/** What to look for. `files` are those at `top`, to recognize them under other names. */
export interface WriterSearch extends Omit<HolderSearch, 'paths' | 'inodes'> {
  readonly files: readonly NumberedFile[];
}

/** The path of a file, and its inode's number. */
export interface NumberedFile {
  readonly file: string;
  readonly ino: number;
}

/** Sentences for the user, each with its remedy. */
export interface WriterReport {
  /** Names a process and its file. Null if none was found. */
  readonly writer: string | null;
  /** Says which processes could not be checked. Null if all were. */
  readonly doubt: string | null;
}

/** All ways to hold a file. */
export const ALL_HOLDS: readonly Hold[] = ['descriptor', 'mapping', 'lock', 'bind'];

const HOW: Readonly<Record<Hold, string>> = {
  descriptor: 'open for writing. Stop it first',
  mapping: 'mapped for writing. Stop it first',
  lock: 'locked. Stop it first',
  bind: 'mounted for writing, in a container or a service. Stop that first',
};

const DOUBTS = {
  none: null,
  'other users':
    'This user lacks the rights to see the open files of some processes. Make sure that none ' +
    'writes here, or run the command as root',
  'outside the container':
    'The processes outside this container cannot be seen. Make sure that none writes here, or ' +
    'start the container with --pid host',
} as const;

/** Looks at all other processes, in any namespace. */
export async function findWriter({ files, ...search }: WriterSearch): Promise<WriterReport> {
  if (process.platform !== 'linux')
    return {
      writer: null,
      doubt: 'Only Linux shows open files. Make sure that nothing writes here',
    };
  const paths = files.map(({ file }) => file);
  const inodes = new Float64Array(files.map(({ ino }) => ino));
  const { holder, hidden } = await inspectProcesses('findHolder', { ...search, paths, inodes });
  if (holder === null) return { writer: null, doubt: DOUBTS[hidden] };
  const who = holder.process && `process ${holder.process.pid} (${holder.process.name})`;
  const file = holder.file.replaceAll(/\p{C}/gu, '?');
  return { writer: `${who ?? 'a hidden process'} has ${file} ${HOW[holder.hold]}`, doubt: null };
}
