import { messageOf } from '../../base/pure/errors.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { unprotectedProblem } from '../../base/pure/problems/views.ts';
import type { FileDatabases, FileParts } from './file-databases.ts';
import type { FileRecord } from './file-records.ts';
import { type FileState, fileStateOf } from './file-state.ts';
import type { FileEntry, LocalFiles } from './local-files.ts';

/** Keeps the placeholders on this machine in line with the catalog. */
export class FileMarks {
  /** The paths that have had their placeholder since the instance started, with its location. */
  readonly marked: Map<string, string> = new Map();
  readonly #parts: FileParts;
  readonly #databases: FileDatabases;

  constructor(parts: FileParts, databases: FileDatabases) {
    this.#parts = parts;
    this.#databases = databases;
  }

  /** Returns the state of a path. It writes or removes the placeholder, and reports a conflict. */
  async align(record: FileRecord, local: LocalFiles): Promise<FileState> {
    const problems = problemsOf(this.#parts.logger);
    const { path, database, hash } = record;
    const entry = await local.entryAt(path);
    const group = this.#databases.groupOf(database);
    const isLoaded =
      entry.kind === 'sqlite' && hash !== null && (await local.hashOf(path)) === hash;
    const wasMarked = this.marked.has(path);
    const isMapped = local.names.has(path);
    const state = fileStateOf({ record, group, entry, isLoaded, wasMarked, isMapped });
    // Whoever moves a stray file away has not deleted the database.
    if (entry.kind !== 'missing' || state.kind === 'unused') this.marked.delete(path);
    if (state.kind === 'replicated') this.mark(record, local, { entry, setsAside: true });
    else if (state.kind === 'conflict' && group !== null)
      problems.raise(unprotectedProblem(state.error.file));
    else {
      problems.clear({ kind: 'file-unprotected', path });
      if (entry.kind !== 'placeholder' || entry.database !== database) return state;
      if (record.state === 'deleted' && state.kind === 'unused') local.unmark(path);
      else this.marked.set(path, local.locate(path));
    }
    return state;
  }

  /** Puts the placeholder in the place of `entry`. The database is usable even if that fails. */
  mark(
    record: FileRecord,
    local: LocalFiles,
    { entry, setsAside }: { readonly entry: FileEntry; readonly setsAside: boolean },
  ): void {
    const problems = problemsOf(this.#parts.logger);
    const { path, database } = record;
    const cluster = record.cluster ?? this.#databases.cluster;
    const isThere =
      entry.kind === 'placeholder' && entry.database === database && entry.cluster === cluster;
    try {
      if (!isThere) local.mark(path, { database, cluster, replaces: entry, setsAside });
      this.marked.set(path, local.locate(path));
      problems.clear({ kind: 'file-unprotected', path });
    } catch (error) {
      const reason = `its data is in the database ${database}, but no placeholder says so`;
      const remedy = `Let the node replace the file (${messageOf(error)})`;
      problems.raise(unprotectedProblem({ path, reason, remedy }));
    }
  }
}
