/**
 * The model state machine stands in for SQLite in simulations. It stores only named numbers. The
 * leader executes commands on its newest values and replicates the changes. Each entry names the
 * state that it must be applied to. A reader sees one committed version. After a crash, the node
 * loads the last checkpoint and replays the journal.
 */
import { decodeText, encodeText } from '../../src/base/pure/bytes.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { Settle } from '../../src/base/pure/settle.ts';
import type { Entry, Index } from '../../src/replication/raft/entry.ts';
import type {
  Exclusive,
  Executed,
  Finished,
  SnapshotOutcome,
} from '../../src/replication/replica/machine.ts';
import { fold, hashText } from '../common/random.ts';
import { type Changes, VersionedCells } from './cells.ts';
import {
  type ReadResult,
  DamagedError,
  type MachineKind,
  type MachineEnvironment,
  type SimulatedMachine,
  type Steps,
} from './machine-kind.ts';
import {
  decodeModelEntry,
  encodeModelEntry,
  type ModelEntry,
  modelDigestOf,
} from './model-entry.ts';
import { decodeState, encodeState, type DecodedState, pageOf } from './model-file.ts';
import { type Cells, type Op, type OpResult, runOp } from './model.ts';
import { StateFile, writeFile } from './state-file.ts';
import { isMultiRequest, type Step } from './work-encoding.ts';

/** How many recent hashes of its state a node keeps, for comparison with other nodes. */
const REMEMBERED_MAX = 64;

/** The rules that the model state machine follows. A test can inject a bug by disabling one. */
export type MachineRule =
  | 'parts take effect together'
  | 'a new transaction ends an open one'
  | 'only committed values are in a checkpoint'
  | 'a checkpoint precedes an open transaction'
  | 'readers see committed values'
  | 'readers see one version'
  | 'pages have checksums'
  | 'entries build on the newest state'
  | 'an entry for another state is skipped';

/**
 * Returns a factory for model state machines. To inject a bug, set `broken` to the rule that the
 * machines should violate.
 */
export function modelKind(broken: MachineRule | null): MachineKind {
  return {
    open: (environment, done) => {
      done(null, new ModelMachine(environment, broken));
    },
    serialOf: () => null,
    transactionOf: (op) => (isMultiRequest(op) ? emptySteps() : null),
    resultOf: (bytes) => JSON.parse(decodeText(bytes)) as OpResult,
    baseOf: (data) => decodeModelEntry(data).on,
    digestOf: modelDigestOf,
  };
}

class ModelMachine implements SimulatedMachine {
  onFatal: (error: Error) => void = () => {};
  onDamaged: () => void = () => {};
  readonly #environment: MachineEnvironment;
  readonly #broken: MachineRule | null;
  readonly #file: StateFile;
  #cells: VersionedCells;
  #damaged: DecodedState['damaged'];
  #applied: Index;
  /** The database digest after each recently applied entry, oldest first. */
  #digests: { readonly index: Index; readonly digest: string }[];
  /** The most recent state in which no transaction was partly applied. */
  #whole: { readonly index: Index; readonly digest: string };
  /** The changes of a transaction whose last entry has not been applied yet. */
  #parts: Changes | null = null;
  /** The digest of the newest state, including uncommitted entries. */
  #newest: string;
  /** The number of entries that this node has created but not applied yet. */
  #ahead = 0;
  #holdsNext = false;
  readonly #held = new Map<Index, string>();
  #long: Step | null = null;

  constructor(environment: MachineEnvironment, broken: MachineRule | null) {
    this.#environment = environment;
    this.#broken = broken;
    this.#file = new StateFile(environment.disk, environment.directory);
    const found = decodeState(this.#file.read());
    const { index, digest, cells, damaged } = found;
    this.#cells = new VersionedCells(cells);
    this.#damaged = damaged;
    this.#applied = index;
    this.#whole = { index, digest };
    this.#digests = [this.#whole];
    this.#newest = digest;
  }

  get applied(): Index {
    return this.#applied;
  }

  get digest(): string {
    return this.#digests.at(-1)?.digest ?? '';
  }

  run(op: Op): Executed {
    const { lifetime, draw, setup } = this.#environment;
    const { executeMs, longPercent } = setup;
    if (hashText(JSON.stringify(op)) % 100 < longPercent)
      return this.step({ texts: ['COMMIT'], op });
    if (executeMs > 0) lifetime.block(draw.exponential(executeMs));
    return { kind: 'done', result: this.#execute(op) ?? encodeText('null') };
  }

  step(step: Step): Exclusive {
    this.#long = step;
    return { kind: 'exclusive', isSplit: false, run: (done) => this.#finish(step, done) };
  }

  get hasChanges(): boolean {
    return this.#cells.hasChanges;
  }

  finish(): Uint8Array {
    const changes = this.#cells.takeChanges();
    const holds = this.#holdsNext;
    this.#holdsNext = false;
    return this.#entry({ begins: true, ends: true, holds, changes });
  }

  added(): void {
    // This method is called when entries created by this state machine are added to the log. It
    // does nothing, because the model does not need to know their log indexes.
  }

  #finish(step: Step, done: (finished: Finished) => void): void {
    const whole = { kind: 'whole', isSettled: false } as const;
    this.#later(() => {
      if (this.#long !== step) return;
      this.#long = null;
      const { op, texts } = step;
      if (op === null) {
        const transaction = texts.includes('BEGIN') ? 'open' : 'none';
        done({ ...whole, entries: [], result: encodeText('null'), transaction });
        return;
      }
      const result = this.#execute(op);
      if (result === null) return;
      const changes = this.#cells.takeChanges();
      // One entry per change, plus an empty final entry.
      const entries = [...changes, null].map((change, at) =>
        this.#entry({
          begins: at === 0,
          ends: change === null,
          holds: false,
          changes: change === null ? [] : [change],
        }),
      );
      done({ ...whole, entries, result, transaction: 'none' });
    });
  }

  follow(): void {
    this.#long = null;
    this.#holdsNext = false;
    this.#cells.drop();
    this.#ahead = 0;
    this.#newest = this.digest;
  }

  apply(entries: readonly Entry[], through: Index): boolean {
    for (const entry of entries) if (!this.#applyOne(entry)) return false;
    this.#applied = through;
    if (this.#parts === null || !this.#keeps('a checkpoint precedes an open transaction')) {
      this.#whole = { index: through, digest: this.digest };
    }
    return true;
  }

  persist(done: (durable: Index) => void): void {
    let index = 0;
    const contents = (): Uint8Array => {
      ({ index } = this.#whole);
      return this.#encode();
    };
    this.#later(() => {
      this.#file.replace(contents, (error) => {
        if (error === null) done(index);
        else this.onFatal(error);
      });
    });
  }

  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void {
    const { index } = this.#whole;
    const isWhole = this.#damaged.size === 0;
    const bytes = this.#encode();
    this.#later(() => {
      if (!isWhole) {
        done({ ok: false, reason: this.#onDamage().message });
        return;
      }
      writeFile(this.#environment.disk, { path, bytes }, (error) => {
        if (error === null) done({ ok: true, index, bytes: bytes.length });
        else done({ ok: false, reason: error.message });
      });
    });
  }

  restore(path: string, done: (applied: Index) => void): void {
    const { disk } = this.#environment;
    this.#later(() => {
      let bytes: Uint8Array | null = null;
      this.#file.replace(
        () => (bytes = disk.readAll(path)),
        (error) => {
          if (error === null) {
            this.#load(decodeState(bytes));
            done(this.#applied);
          } else this.onFatal(error);
        },
      );
    });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  ask(op: Op, settle: Settle<ReadResult>): void {
    const version = this.#applied;
    const view = this.#cells.view();
    // Remember which pages are corrupted at the start of the read. The read uses a snapshot, so a
    // later repair must not affect its result.
    const damaged = this.#damaged;
    const isSafe =
      this.#keeps('readers see one version') && this.#keeps('readers see committed values');
    const seen = isSafe ? view : this.#committed;
    this.#later(() => {
      try {
        settle.resolve({ result: this.#on(readOnly(seen), op, damaged), version });
      } catch (error) {
        if (!(error instanceof DamagedError)) throw error;
        settle.reject(new QuorliteError('corrupt', error.message));
      } finally {
        view.release();
      }
    });
  }

  answer(op: Op): OpResult {
    return this.#on(readOnly(this.#committed), op);
  }

  history(): null {
    return null;
  }

  forgetPages(): void {
    this.#damaged = decodeState(this.#file.read()).damaged;
  }

  digestAt(index: Index): string | null {
    if (index > this.#applied) return null;
    return this.#digests.findLast((known) => known.index <= index)?.digest ?? null;
  }

  holdNext(): void {
    this.#holdsNext = true;
  }

  contentHash(index: Index, settle: Settle<string>): void {
    this.#later(() => {
      const held = this.#held.get(index);
      if (this.#damaged.size > 0)
        settle.reject(new QuorliteError('corrupt', this.#onDamage().message));
      else if (held !== undefined) settle.resolve(held);
      else
        settle.reject(
          new QuorliteError('not-ready', `The state at index ${index} was not retained`),
        );
    });
  }

  #applyOne({ index, data }: Entry): boolean {
    const { on, begins, ends, holds, changes } = decodeModelEntry(data);
    const isNext = on === this.digest;
    if (!isNext && this.#keeps('an entry for another state is skipped')) return true;
    if (changes.some(([cell]) => this.#isDamaged(cell))) {
      this.#onDamage();
      return false;
    }
    const goesOn = !begins || !this.#keeps('a new transaction ends an open one');
    const parts = goesOn ? [...(this.#parts ?? []), ...changes] : changes;
    this.#parts = ends ? null : parts;
    if (ends || !this.#keeps('parts take effect together')) this.#cells.commit(parts);
    const digest = modelDigestOf(data);
    this.#digests.push({ index, digest });
    if (ends) this.#whole = { index, digest };
    if (this.#digests.length > 2 * REMEMBERED_MAX) this.#digests.splice(0, REMEMBERED_MAX);
    if (holds) this.#hold(index);
    if (this.#ahead > 0) this.#ahead--;
    if (this.#ahead > 0) return true;
    this.#cells.drop();
    this.#newest = this.digest;
    return true;
  }

  #hold(index: Index): void {
    let hash = 0;
    for (const [cell, value] of this.#cells.committed) hash += fold(hashText(cell), value);
    this.#held.set(index, (hash % 2 ** 32).toString(16));
    const [oldest] = this.#held.keys();
    if (this.#held.size > REMEMBERED_MAX && oldest !== undefined) this.#held.delete(oldest);
  }

  /**
   * Encodes a log entry that must be applied to the newest state, whose digest is `#newest`. Then
   * sets `#newest` to the digest of the state after this entry.
   */
  #entry(entry: Omit<ModelEntry, 'on'>): Uint8Array {
    const on = this.#keeps('entries build on the newest state') ? this.#newest : this.digest;
    const data = encodeModelEntry({ on, ...entry });
    this.#newest = modelDigestOf(data);
    this.#ahead++;
    return data;
  }

  /** Runs a command on the newest values. Returns null if it accesses a corrupted page. */
  #execute(op: Op): Uint8Array | null {
    try {
      return encodeText(JSON.stringify(this.#on(this.#cells.newest, op)));
    } catch (error) {
      if (error instanceof DamagedError) return null;
      throw error;
    }
  }

  #on(cells: Cells, op: Op, damaged = this.#damaged): OpResult {
    if (damaged.size === 0) return runOp(cells, op);
    const checked = (cell: string): string => {
      if (this.#isDamaged(cell, damaged)) throw this.#onDamage();
      return cell;
    };
    return runOp(
      {
        get: (cell) => cells.get(checked(cell)),
        set: (cell, value) => {
          cells.set(checked(cell), value);
        },
      },
      op,
    );
  }

  #isDamaged(cell: string, damaged = this.#damaged): boolean {
    return damaged.size > 0 && this.#keeps('pages have checksums') && damaged.has(pageOf(cell));
  }

  #onDamage(): DamagedError {
    this.onDamaged();
    return new DamagedError('A database page is corrupted');
  }

  #encode(): Uint8Array {
    const isCommitted = this.#keeps('only committed values are in a checkpoint');
    const cells = isCommitted ? this.#cells.committed : this.#cells.all;
    return encodeState({ ...this.#whole, cells, damaged: this.#damaged });
  }

  #load({ index, digest, cells, damaged }: DecodedState): void {
    this.#cells = new VersionedCells(cells);
    this.#damaged = damaged;
    this.#applied = index;
    this.#whole = { index, digest };
    this.#digests = [this.#whole];
    this.#newest = digest;
    this.#parts = null;
    this.#held.clear();
  }

  get #committed(): Pick<Cells, 'get'> {
    const { committed, newest } = this.#cells;
    return this.#keeps('readers see committed values') ? committed : newest;
  }

  #keeps(rule: MachineRule): boolean {
    return this.#broken !== rule;
  }

  /** Runs `run` after a random delay, to simulate a worker thread or disk I/O. */
  #later(run: () => void): void {
    const { events, lifetime, draw, setup } = this.#environment;
    events.at(lifetime.time + 0.02 + draw.exponential(setup.machineMs), lifetime, run);
  }
}

/**
 * Yields placeholder SQL for a transaction that spans two client requests. No other statements are
 * needed, because the model state machine runs the whole transaction in the last request.
 */
function* emptySteps(): Steps {
  yield ['BEGIN'];
  yield ['COMMIT'];
}

function readOnly(cells: Pick<Cells, 'get'>): Cells {
  return { get: (cell) => cells.get(cell), set: () => {} };
}
