import { assert } from '../../src/base/pure/assert.ts';
import type { VolumeLimits, VolumeStart } from '../../src/volume/core/protocol.ts';
import { HEADER_BYTES, statedBytes } from '../../src/volume/core/sqlite-format.ts';
import type { WaitRule, WaitSource } from '../../src/volume/core/wait-rule.ts';
import type { Draw } from '../common/random.ts';
import { FileProgram } from './file-program.ts';
import { after, type FileCall, type Folder, inodeAt } from './folder.ts';
import { FsyncPromise } from './fsync-promise.ts';
import { SimulatedKernel, type StorePort } from './kernel.ts';
import type { VolumeModel } from './model.ts';
import { type RecordedCall, Recording } from './recording.ts';
import { memoryScratch } from './scratch.ts';
import { type SqliteHabits, SqliteProgram } from './sqlite-program.ts';

/** What the programs of one tenure run on. */
export interface ProgramParts {
  readonly tenure: number;
  readonly store: StorePort;
  readonly start: VolumeStart;
  readonly model: VolumeModel;
  readonly habits: SqliteHabits;
  readonly draw: Draw;
  readonly nowNs: () => bigint;
  /** See `SimulatedKernel.onNoSpace`. */
  readonly onNoSpace?: () => Promise<void>;
  /** Called before each call, so that a fault can aim at it. */
  readonly beforeCall?: (call: FileCall, isPromise: boolean) => void;
  /** Resolves when a crash can no longer undo a call's return; see `Events.survival`. */
  readonly whenReturned?: () => Promise<void> | null;
  /** Behind the proxy, this hears of each call that returns. */
  readonly proxied?: { onReturned(): void };
  /** Without it, the volume is strict. */
  readonly waits?: WaitSource;
}

const JOURNAL_MODES = [
  ['WAL'],
  ['WAL'],
  ['DELETE', 'TRUNCATE', 'PERSIST'],
  ['WAL', 'WAL', 'DELETE', 'TRUNCATE', 'PERSIST', 'MEMORY', 'OFF'],
];

/** Limits with which some tenures stage their commits, keep versions, or load as beside 0.7. */
export const COMMIT_LIMITS: readonly Partial<VolumeLimits>[] = [
  { commitPages: 12, copiedPages: 2 },
  { queuedPages: 4, heldPages: 12, copiedPages: 2 },
  { copiedPages: 1 },
  {},
  {},
];

/** Returns the habits of one application. */
export function drawHabits(draw: Draw): SqliteHabits {
  return { journalModes: draw.pick(JOURNAL_MODES), handlesFiles: draw.percent(60) };
}

/** The programs of one tenure on a volume. A broken promise fails an assertion. */
export class Programs {
  readonly #parts: ProgramParts;
  readonly #kernel: SimulatedKernel;
  readonly #recording: Recording;
  readonly #files: FileProgram;
  readonly #sqlite: SqliteProgram;
  readonly #fsync: FsyncPromise | null;
  /** The rule whose promise the programs rely on. */
  #rule: WaitRule;

  /**
   * Compares the volume with the model. Another core reads it, so that the programs' starts cold.
   */
  static async start(parts: ProgramParts): Promise<Programs> {
    const { store, start, nowNs, model, tenure } = parts;
    const found = await new SimulatedKernel(store, start, nowNs).readAll();
    check(model.onFound(tenure, found));
    return new Programs(parts, found);
  }

  constructor(parts: ProgramParts, found: Folder) {
    const { store, start, nowNs, draw, habits, waits } = parts;
    this.#parts = parts;
    const ports = { scratch: memoryScratch(), excluded: null, nowNs, ...(waits && { waits }) };
    this.#rule = waits?.rule ?? 'strict';
    this.#fsync = this.#rule === 'fsync' ? new FsyncPromise() : null;
    this.#kernel = new SimulatedKernel(store, start, ports);
    this.#kernel.onNoSpace = parts.onNoSpace ?? null;
    this.#recording = new Recording(found, draw);
    this.#files = new FileProgram(this.#recording, draw);
    this.#sqlite = new SqliteProgram(this.#recording, draw, habits);
  }

  get folder(): Folder {
    return this.#recording.folder;
  }

  /** Lets a program do one thing, and returns what. */
  step(): Promise<string> {
    return this.perform((recording) => {
      if (!recording.folder.names.has('sql'))
        recording.add({ kind: 'make', path: 'sql', target: null });
      else if (this.#parts.draw.percent(55)) this.#files.step();
      else return `SQLite ${this.#sqlite.step()}`;
      return 'file call';
    });
  }

  /** Records the calls of `program`, and makes them on the volume. */
  async perform<T>(program: (recording: Recording) => T): Promise<T> {
    const result = program(this.#recording);
    const rule = this.#rule;
    for (const recorded of this.#recording.calls.splice(0)) await this.#call(recorded, rule);
    return result;
  }

  /** Like `perform`, and runs `other` in the pauses of the calls. It must change other files. */
  async performBeside(
    program: (recording: Recording) => void,
    other: () => Promise<void>,
  ): Promise<void> {
    const rule = this.#rule;
    const recording = this.#recording;
    const before = this.folder;
    program(recording);
    recording.folder = before;
    for (const recorded of recording.calls.splice(0)) {
      const moved = { ...recorded, folder: after(this.folder, recorded.call) };
      let hasCommitted = false;
      this.#kernel.onPause = async (_, { awaits }) => {
        // The other calls take effect before this call, or after its commit.
        hasCommitted ||= awaits === 'commit';
        if (hasCommitted) recording.folder = moved.folder;
        await other();
        if (hasCommitted) {
          moved.folder = this.folder;
          return;
        }
        moved.folder = after(this.folder, moved.call);
        this.#onCall(moved);
      };
      await this.#call(moved, rule);
      recording.folder = moved.folder;
    }
    this.#kernel.onPause = null;
  }

  /**
   * Makes commits to different files in several threads. Any of those that wait may survive without
   * the others. When the last one returns, a majority has all.
   */
  async commitTogether(commits: readonly FileCall[]): Promise<void> {
    const { model, tenure, proxied } = this.#parts;
    const isGated = this.#rule === 'gate';
    const possible = [this.folder];
    for (const commit of commits) {
      const before = isGated ? [this.folder] : possible;
      possible.push(...before.map((folder) => after(folder, commit)));
      this.#recording.folder = after(this.folder, commit);
    }
    for (const folder of possible) model.onCall(tenure, folder);
    await this.#kernel.callTogether(commits);
    if (!isGated) this.#onPromise(this.folder);
    if (proxied !== undefined && !isInsideCommit(this.folder)) proxied.onReturned();
  }

  /** The volume was set to `strict`. Programs that start from now on rely on that. */
  onStrict(): void {
    this.#rule = 'strict';
  }

  /** A planned stop has completed, which loses nothing. */
  async onDrained(): Promise<void> {
    await this.#parts.whenReturned?.();
    this.#onPromise(this.folder);
  }

  /** Frees SQLite's memory. The volume sees nothing of that. */
  dispose(): void {
    this.#sqlite.close();
  }

  #onPromise(folder: Folder): void {
    const { model, tenure } = this.#parts;
    check(model.onPromise(tenure, folder));
  }

  #onCall({ call, folder }: RecordedCall): void {
    const { model, tenure } = this.#parts;
    model.onCall(tenure, folder);
    this.#fsync?.onCall(call);
  }

  async #call(recorded: RecordedCall, rule: WaitRule): Promise<void> {
    const { proxied } = this.#parts;
    const { call } = recorded;
    const isSync = this.#fsync?.isSync(call, recorded.folder) === true;
    const promises = { strict: recorded.isPromise, fsync: recorded.isSynced, gate: false };
    const isPromise = isSync || promises[rule];
    this.#parts.beforeCall?.(call, isPromise);
    this.#onCall(recorded);
    const result = await this.#kernel.call(call);
    // Other calls may have run in its pauses.
    const { folder } = recorded;
    if (isPromise) {
      await this.#parts.whenReturned?.();
      this.#onPromise(folder);
    }
    if (proxied !== undefined && !isInsideCommit(folder)) proxied.onReturned();
    if (call.kind !== 'read') return;
    const expected = inodeAt(folder, call.handle).content.read(call.position, call.length);
    assert(
      Buffer.compare(result as Uint8Array, expected) === 0,
      () => `Wrong bytes for ${JSON.stringify(call)}`,
    );
  }
}

/**
 * Whether an open SQLite file is shorter than its header states. No answer can rely on that half of
 * a commit, so a volume keeps the whole database that was there before.
 */
function isInsideCommit(folder: Folder): boolean {
  const open = new Set(folder.handles.values());
  return [...folder.names].some(([path, index]) => {
    if (!path.endsWith('.db') || !open.has(index)) return false;
    const { content } = inodeAt(folder, path);
    return statedBytes(content.readPadded(0, HEADER_BYTES)) > content.size;
  });
}

function check(violation: string | null): void {
  assert(violation === null, () => String(violation));
}
