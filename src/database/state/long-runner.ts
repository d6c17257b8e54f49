import { gzipSync } from 'node:zlib';

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { timeAfter } from '../../base/pure/readings.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { ChangeRecorder } from '../../sqlite/execute/change-recorder.ts';
import type { SqlRules } from '../../sqlite/execute/rules.ts';
import {
  DEFAULT_LIMITS,
  type Done,
  type Limits,
  type Unfinished,
} from '../../sqlite/execute/work.ts';
import type { BaseFile } from '../../sqlite/pages/base-file.ts';
import { DetachedWriter } from '../../sqlite/pages/detached-writer.ts';
import { PageReader } from '../../sqlite/pages/page-reader.ts';
import { type PageSource, ReaderFile } from '../../sqlite/pages/reader-file.ts';
import { DETACHED_SETTINGS, READER_SETTINGS } from '../../sqlite/pages/settings.ts';
import type { SharedPages } from '../../sqlite/pages/versions.ts';
import { decodeWork } from '../../sqlite/request/decode.ts';
import { sessionTooLarge, undoesUnkept } from '../../sqlite/request/kept-temporary.ts';
import type { SendPiece } from '../../sqlite/result/rows-writer.ts';
import type { Connection } from '../../sqlite/wasm/connection.ts';
import type { Heap, VirtualFile } from '../../sqlite/wasm/files.ts';
import { VACUUMED, VacuumedFile, writeBackup } from './backup.ts';
import { type PackedBody, packBody } from './entry.ts';
import { LazyRunner } from './lazy-runner.ts';
import type { EarlierRequest, LongBackup, LongRead, LongWrite, Written } from './long-work.ts';
import { PackedBodies, tooLargeForFullDisk } from './packed-bodies.ts';
import { sendPiece } from './piece-channel.ts';
import type { RunnerThread, ThreadUser } from './runner-thread.ts';
import { packSettings, sizeLimit } from './settings.ts';
import { TemporaryFile } from './temporary-file.ts';

/**
 * SQLite sorts in batches of its cache's size, and cannot be interrupted during a batch. An 8 MB
 * batch takes 60 ms, so the cache is no larger. Further pages are in the node's page cache.
 */
const PRAGMAS = 'PRAGMA cache_size = -8000; PRAGMA temp_store = file;';

/**
 * A smaller cache stays in the processor's, which saves a quarter of the time of sorts and joins.
 * It is for new indexes, and for reads of a database that far exceeds the usual cache anyway.
 */
const SMALL_CACHE = 'PRAGMA cache_size = -2000;';
const LARGE_DATABASE_PAGES = 16_384;
const CREATES_INDEX = /^\s*create\s+(?:unique\s+)?index\s/i;

/**
 * Extra time added to the request timeout. When the statement timeout and the request timeout are
 * equal, this makes the statement timeout fire first. Its error message is more specific.
 */
const SLACK_MS = 50;

const NOT_REPEATED =
  'The transaction was rolled back: it had to move to a worker thread, and an earlier statement ' +
  'gave another result there. Run the transaction again';

const READER = 'reader';
const WRITER = 'writer';

/** A database as another thread can read it. */
export interface LongRunnerOptions {
  readonly pages: SharedPages;
  /** This thread's reader for the checkpointed database file, `main.db`. */
  readonly base: BaseFile;
  /** The number under which this thread is registered as a reader of the shared `pages`. */
  readonly reader: number;
  /** Directory for temporary files. */
  readonly directory: string;
}

/**
 * Runs the requests of one database on a thread other than the node's, which they may block. A
 * thread can have runners for several databases, each with an open transaction.
 */
export class LongRunner {
  readonly #thread: RunnerThread;
  readonly #options: LongRunnerOptions;
  readonly #reader: PageReader;
  readonly #files: Files;
  readonly #user: ThreadUser;
  readonly #reading: LazyRunner;
  readonly #writing: LazyRunner;
  /** The buffer that `#files.writer` was made with. */
  #memory: SharedArrayBuffer | null = null;
  /**
   * How many times this node had lost leadership as of the previous write. When the count changes,
   * cached pages are discarded, because they may hold changes that were never committed.
   */
  #term = 0;
  /** The PRAGMAs that limit the database's size and the cache on the write connection. */
  #writeLimits = sizeLimit(0);
  /** Whether the write connection records changed rows. */
  #recordsRows = false;
  readonly #recorder: ChangeRecorder;
  /**
   * The earliest time that SQL date functions may use for 'now', so that it never runs backward.
   */
  #clockMs = 0;
  /** Whether 'now' is exactly `#clockMs`, because a request is being repeated. */
  #isClockStopped = false;
  /** The transaction that is running, or that the last write left open. */
  #open: DetachedWriter | null = null;

  constructor(thread: RunnerThread, options: LongRunnerOptions, rules?: SqlRules) {
    const { pages, base, reader, directory } = options;
    const { clock, entryBytes } = thread.options;
    this.#thread = thread;
    this.#options = options;
    this.#reader = new PageReader(pages, reader, base);
    this.#recorder = new ChangeRecorder(entryBytes);
    this.#files = new Files(this.#reader, directory);
    this.#user = {
      files: this.#files,
      calendar: () =>
        this.#isClockStopped ? this.#clockMs : timeAfter(this.#clockMs, clock.calendar()),
    };
    const now = (): number => clock.now();
    this.#reading = new LazyRunner({
      now,
      rules,
      connections: thread.connectionsTo(READER, true),
      pragmas: () => {
        const cache = this.#reader.pageCount > LARGE_DATABASE_PAGES ? SMALL_CACHE : '';
        return READER_SETTINGS.text + PRAGMAS + cache + sizeLimit(0);
      },
      recorder: () => null,
      version: () => this.#reader.version,
    });
    this.#writing = new LazyRunner({
      now,
      rules,
      connections: thread.connectionsTo(WRITER, false),
      pragmas: () => DETACHED_SETTINGS.text + PRAGMAS + this.#writeLimits,
      recorder: () => (this.#recordsRows ? this.#recorder : null),
      version: () => this.#reader.version,
    });
  }

  /**
   * Runs a read-only request on a snapshot of committed data, with a time limit of `timeoutMs`.
   *
   * @throws if storage failed, or the snapshot is no longer available
   */
  read(job: LongRead, timeoutMs: number): Uint8Array {
    const { at, channel } = job;
    const limits = channel === null ? {} : { rowsMax: Infinity, send: sendTo(channel) };
    this.#reader.begin(at ?? undefined);
    try {
      return this.#run(this.#reading, job, timeoutMs, limits).results.slice();
    } finally {
      this.#reader.end();
    }
  }

  /**
   * Streams a backup of the snapshot `at`, or of `substitute`. All data goes to `send`, so the
   * returned array is always empty.
   */
  backup(
    { at, content, channel }: LongBackup,
    send: SendPiece = sendTo(channel),
    substitute: PageSource | null = null,
  ): Uint8Array {
    const sqlite = this.#thread.sqliteFor(this.#user);
    this.#thread.dropCache();
    this.#reader.begin(at);
    this.#files.substitute = substitute;
    const connect = (): Connection => {
      const connection = sqlite.open(READER, { readOnly: true });
      connection.exec(READER_SETTINGS.text + PRAGMAS);
      return connection;
    };
    try {
      writeBackup(
        content,
        { reader: substitute ?? this.#reader, connect, vacuumed: () => this.#files.vacuumed },
        // Each piece can be compressed separately, as concatenated gzip streams are valid gzip.
        content.compress ? (piece) => send(gzipSync(piece)) : send,
      );
      return NO_BYTES;
    } catch (error) {
      throw sqlite.failure ?? error;
    } finally {
      this.#files.vacuumed?.drop();
      this.#files.vacuumed = null;
      this.#files.substitute = null;
      this.#reader.end();
    }
  }

  /**
   * Executes a write, or continues the open transaction. `onExecuted` is called only for a large
   * write that needs several log entries. It signals that the SQL has finished, although the
   * entries are still being encoded.
   */
  write(job: LongWrite, timeoutMs: number, onExecuted = (): void => {}): Written {
    const writer = job.continues && job.earlier.length === 0 ? this.#open : this.#begin(job);
    if (writer === null)
      throw new QuorliteError(
        'transaction-ended',
        'The transaction is no longer open on the worker thread',
      );
    try {
      for (const request of job.earlier) this.#repeat(request, job, timeoutMs);
      const { temporary, ...outcome } = this.#run(this.#writing, job, timeoutMs);
      const mayChange = writer.changedBytes > 0 || outcome.kind !== 'done';
      if (temporary?.kind === 'too large' && undoesUnkept(job.work.session, mayChange))
        throw sessionTooLarge(memoryShare('temporary'));
      const { results, settings } = outcome;
      const written = {
        results: results.slice(),
        settings: settings === null ? null : packSettings(settings),
        rest: outcome.kind === 'done' ? null : outcome,
      };
      if (outcome.kind === 'done' && outcome.isOpen)
        return { ...written, bodies: [], rows: null, transaction: 'open' };
      if (writer.changedBytes > job.changeBytesMax) throw tooLargeForFullDisk(job.changeBytesMax);
      const rows = job.recordsRows ? this.#takeRows() : null;
      const parts = writer.bodies(this.#thread.options.entryBytes);
      const { all: bodies, diskBytes } = pack(parts, job.freeBytes, onExecuted);
      this.#end();
      return { ...written, bodies, diskBytes, rows, temporary, transaction: 'none' };
    } catch (error) {
      this.rollBack();
      throw error;
    }
  }

  /**
   * Rolls back any open transaction and closes the write connection. Closing discards the
   * connection's page cache, which may hold changes that were never committed.
   */
  rollBack(): void {
    this.#writing.close();
    this.#recorder.take();
    this.#end();
    this.#files.writer = null;
  }

  /** Unless a transaction is open, another runner may already have this one's reader number. */
  close(): void {
    this.rollBack();
    this.#reading.close();
    this.#reader.close();
  }

  #begin(job: LongWrite): DetachedWriter {
    const { directory, reader: number } = this.#options;
    // A transaction may still be open here if this node lost leadership during it.
    if (this.#open !== null) this.rollBack();
    const memory = this.#thread.takeMemory();
    const sorts =
      job.work.isScript !== true && job.work.statements.every(({ sql }) => CREATES_INDEX.test(sql));
    const limits = sizeLimit(job.maxBytes) + (sorts ? SMALL_CACHE : '');
    const isSame = limits === this.#writeLimits && job.recordsRows === this.#recordsRows;
    if (!isSame || job.term !== this.#term || memory !== this.#memory) this.rollBack();
    this.#memory = memory;
    this.#term = job.term;
    this.#writeLimits = limits;
    this.#recordsRows = job.recordsRows;
    this.#recorder.recheckSchema();
    this.#clockMs = job.clockMs;
    this.#reader.begin(job);
    this.#files.writer ??= new DetachedWriter({
      reader: this.#reader,
      spillPath: `${directory}/changes-${number}.tmp`,
      memory,
    });
    this.#open = this.#files.writer;
    this.#open.begin();
    return this.#open;
  }

  /** Releases the pages that the transaction has read and changed. */
  #end(): void {
    if (this.#open === null) return;
    this.#open.end();
    this.#open = null;
    this.#reader.end();
    this.#thread.returnMemory(must(this.#memory, () => 'A transaction had no memory'));
  }

  /** Runs a request of the transaction again. @throws unless the client would see no difference */
  #repeat(request: EarlierRequest, job: LongWrite, timeoutMs: number): void {
    const decoded = must(decodeWork(request.work), () => 'An earlier request is malformed');
    const work = { ...decoded, mode: 'write', mayStayOpen: true } as const;
    const again = { ...job, work, from: request.from, statementMs: timeoutMs };
    [this.#clockMs, this.#isClockStopped] = [request.clockMs, true];
    try {
      const outcome = this.#run(this.#writing, again, timeoutMs, { isRepeatable: true });
      const isOpen = outcome.kind === 'done' && outcome.isOpen;
      if (!isOpen || Buffer.compare(outcome.results, request.results) !== 0)
        throw new QuorliteError('transaction-ended', NOT_REPEATED);
    } finally {
      [this.#clockMs, this.#isClockStopped] = [timeAfter(job.clockMs, request.clockMs), false];
    }
  }

  /**
   * Returns the recorded row changes, compressed, and clears the recorder.
   *
   * @throws {QuorliteError} `too-large` if the changes did not fit in the recorder
   */
  #takeRows(): readonly PackedBody[] {
    if (this.#recorder.isFull) {
      const text = 'the request changes more rows than change data capture can record at once';
      throw new QuorliteError('too-large', `${text}; split it into smaller requests`);
    }
    return this.#recorder.take().map(packBody);
  }

  #run(
    runner: LazyRunner,
    { work, from, statementMs, settings }: LongRead | LongWrite,
    timeoutMs: number,
    limits: Partial<Limits> = {},
  ): Done | Unfinished {
    const { clock, isInterrupted } = this.#thread.options;
    const end = clock.now() + timeoutMs + SLACK_MS;
    const stop = (): string | null => {
      if (isInterrupted?.() === true) return 'interrupted';
      return clock.now() > end ? `timeout: the request was stopped after ${timeoutMs} ms` : null;
    };
    const sqlite = this.#thread.sqliteFor(this.#user);
    const sizes = {
      resultBytesMax: memoryShare('result'),
      temporaryBytesMax: memoryShare('temporary'),
    };
    const outcome = runner.run(
      work,
      { ...DEFAULT_LIMITS, ...sizes, ...limits, statementMs, stop },
      settings,
      from,
    );
    // Check for a storage failure even though nothing was thrown. PRAGMA integrity_check, for
    // example, turns an unreadable page into a result row instead of an error.
    if (sqlite.failure !== null) throw sqlite.failure;
    return outcome;
  }
}

function sendTo(channel: SharedArrayBuffer): SendPiece {
  return (piece) => {
    sendPiece(channel, piece);
  };
}

/** Encodes the changed pages as compressed log entries. @throws as `PackedBodies.add` */
function pack(
  parts: Iterable<Uint8Array<ArrayBuffer>>,
  freeBytes: number,
  onMore: () => void,
): PackedBodies {
  const bodies = new PackedBodies(() => freeBytes);
  for (const body of parts) {
    if (bodies.all.length === 1) onMore();
    bodies.add(body);
  }
  return bodies;
}

/**
 * SQLite's file system on a worker thread. The names `READER` and `WRITER` both open the database.
 * Any other name opens a temporary file.
 */
class Files {
  writer: DetachedWriter | null = null;
  vacuumed: VacuumedFile | null = null;
  /** What `READER` opens during a backup of another file. */
  substitute: PageSource | null = null;
  readonly #reader: PageReader;
  readonly #directory: string;

  constructor(reader: PageReader, directory: string) {
    this.#reader = reader;
    this.#directory = directory;
  }

  open(name: string | null, heap: Heap): VirtualFile | null {
    if (name === READER && this.substitute !== null)
      return new ReaderFile(heap, this.substitute, false);
    if (name === READER) return this.#reader.open(heap);
    if (name === WRITER) return this.writer?.open(heap) ?? null;
    if (name === VACUUMED) {
      this.vacuumed = new VacuumedFile(heap, this.#directory);
      return this.vacuumed;
    }
    // SQLite is opening a temporary file or a journal. Neither needs to be kept.
    return new TemporaryFile(heap, this.#directory);
  }
}
