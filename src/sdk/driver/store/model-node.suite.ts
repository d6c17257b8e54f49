/** A node in the drivers' own thread, which keeps whole files and can refuse any call. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, parse } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

import { must } from '../../../base/pure/assert.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { LOCKED } from '../../../database/pages/locked.ts';
import { CALL, LINK_VARIABLE, writeView, WRITTEN } from '../../../server/driver/protocol.ts';
import { PAGE_BYTES } from '../../../sqlite/pages/base-file.ts';
import { firstPageProblem, pageCountIn } from '../../../sqlite/pages/first-page.ts';
import type { NodeCalls } from './channel.ts';
import { files } from './store.ts';

/**
 * What goes wrong with a call. Only a commit meets the last four: its outcome is unknown and it is
 * `lost` or `kept`, it must be sent `again`, or it succeeds and leaves the snapshot `behind`.
 */
export type Fault = 'refused' | 'lost' | 'kept' | 'again' | 'behind';

type Pages = readonly Uint8Array[];

interface Opened {
  readonly name: string;
  snapshot: Pages | null;
  /** The file with the pages that have arrived, while the connection has the write lock. */
  draft: Uint8Array[] | null;
}

const HOUR_MS = 3_600_000;

/** Serves all databases that this thread opens, until it is disposed. */
export class ModelNode implements NodeCalls, Disposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'quorlite-'));
  faultOf: (kind: number) => Fault | null = () => null;
  /** Whether the drivers must record their changed rows, which this node does not read. */
  recordsRows = false;
  /** The database of each commit. */
  readonly commits: string[] = [];
  /** The calls that no driver may make. */
  readonly violations: unknown[] = [];
  readonly #databases = new Map<string, Pages>();
  readonly #opened: Opened[] = [];
  readonly #call = new ByteWriter(4096);

  constructor() {
    process.env[LINK_VARIABLE] = JSON.stringify({ socket: '', outdated: '', local: [] });
    files.channel = this;
  }

  pathOf(name: string): string {
    return join(this.directory, `${name}.db`);
  }

  /** Opens a copy of what is committed with real SQLite. */
  copyOf(name: string): DatabaseSync {
    const path = join(this.directory, `${name}.copy`);
    writeFileSync(path, Buffer.concat(this.#newest(name)));
    return new DatabaseSync(path);
  }

  isOutdated(handle: number): boolean {
    const { name, snapshot } = this.#get(handle);
    return snapshot !== this.#newest(name);
  }

  begin(kind: number, handle: number): ByteWriter {
    this.#call.reset();
    return this.#call.u8(kind).varint(handle);
  }

  ask(): ByteReader {
    const reply = new ByteWriter(64);
    try {
      this.#answer(new ByteReader(this.#call.view()), reply);
    } catch (error) {
      if (!(error instanceof QuorliteError)) this.violations.push(error);
      throw error;
    }
    return new ByteReader(reply.view());
  }

  /** All calls without a reply release the lock. */
  tell(): void {
    const call = new ByteReader(this.#call.view());
    call.u8();
    this.#get(call.varint()).draft = null;
  }

  [Symbol.dispose](): void {
    rmSync(this.directory, { recursive: true });
  }

  #answer(call: ByteReader, reply: ByteWriter): void {
    const kind = call.u8();
    const handle = call.varint();
    const fault = this.faultOf(kind);
    if (kind === CALL.write) return this.#write(this.#get(handle), { call, reply }, fault);
    if (fault !== null) throw refusal();
    if (kind === CALL.open) return this.#open(call, reply);
    const opened = this.#get(handle);
    if (kind === CALL.begin) this.#show(opened, reply);
    else if (kind === CALL.lock) this.#lock(opened, reply);
    else if (kind === CALL.read) {
      const start = call.varint() - 1;
      assert(opened.snapshot !== null);
      for (const page of opened.snapshot.slice(start, start + call.varint())) reply.raw(page);
    } else reply.u8(0);
  }

  #open(call: ByteReader, reply: ByteWriter): void {
    call.text();
    const { name } = parse(call.text());
    if (!this.#databases.has(name)) this.#databases.set(name, []);
    reply.varint(this.#opened.length).text(name);
    this.#opened.push({ name, snapshot: null, draft: null });
  }

  #show(opened: Opened, reply: ByteWriter): void {
    const pages = this.#newest(opened.name);
    const isSame = opened.snapshot === pages;
    opened.snapshot = pages;
    writeView(reply, {
      content: isSame ? 'same' : 'changed',
      firstPage: isSame ? NO_BYTES : (pages[0] ?? NO_BYTES),
      pageCount: pages.length,
      stalePages: 'all',
      reuseMs: HOUR_MS,
      recordsRows: this.recordsRows,
    });
  }

  #lock(opened: Opened, reply: ByteWriter): void {
    const holder = this.#opened.find(({ name, draft }) => name === opened.name && draft !== null);
    if (holder !== undefined && holder !== opened) throw new QuorliteError('timeout', LOCKED);
    const pages = this.#newest(opened.name);
    opened.draft = [...pages];
    reply.u8(Number(opened.snapshot === pages));
  }

  #write(
    opened: Opened,
    { call, reply }: { call: ByteReader; reply: ByteWriter },
    fault: Fault | null,
  ): void {
    const { name, draft, snapshot } = opened;
    assert(draft !== null, 'Pages were written without the lock');
    assert(snapshot === this.#newest(name), 'Pages were made from an old snapshot');
    call.varint();
    const isLast = call.u8() === 1;
    call.u8();
    call.blob();
    while (call.left > 0) draft[call.u32() - 1] = Buffer.from(call.raw(PAGE_BYTES));
    if (fault === 'again') {
      opened.draft = [...snapshot];
      return void reply.u8(WRITTEN.again);
    }
    if (fault === null && !isLast) return void reply.u8(WRITTEN.next);
    opened.draft = null;
    if (fault === 'refused' || !isLast) throw refusal();
    if (fault !== 'lost') this.#commit(name, draft);
    if (fault === 'behind') return void reply.u8(WRITTEN.committed);
    if (fault !== null) throw new QuorliteError('unknown-outcome', 'the leader does not answer');
    opened.snapshot = this.#newest(name);
    this.#show(opened, reply.u8(WRITTEN.viewed));
  }

  #commit(name: string, pages: Pages): void {
    const first = must(pages[0], () => 'A commit lacks page 1');
    assert.equal(firstPageProblem(first), null);
    this.#databases.set(name, pages.slice(0, pageCountIn(first)));
    this.commits.push(name);
  }

  #newest(name: string): Pages {
    return must(this.#databases.get(name), () => `${name} was never opened`);
  }

  #get(handle: number): Opened {
    return must(this.#opened[handle], () => `There is no handle ${handle}`);
  }
}

function refusal(): QuorliteError {
  return new QuorliteError('no-leader', 'the cluster has no leader');
}
