// The requests of the two clients that keep a replica, which are not installed here. A replica is
// the file NAME.db of the site, and its position is in NAME.json.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';

import { ByteReader, ByteWriter } from '../../../src/base/pure/bytes.ts';
import type { Site } from '../site.ts';
import { contentOfFile } from './setup.ts';

const PAGE_BYTES = 4096;
const FRAME_HEADER_BYTES = 24;

/** The content of a replica after a sync, and whether it got only some of its pages. */
export interface Synced {
  readonly content: string;
  readonly isPartial: boolean;
}

/** Syncs the replica `turso` with `main` on node `n`, as `@tursodatabase/sync` does. */
export async function syncTurso(site: Site, n: number): Promise<Synced> {
  const { revision = '' } = positionOf<{ revision: string }>(site, 'turso');
  const body = new ByteWriter().u8(26).text(revision).copy();
  const reader = new ByteReader(await bytesOf(site.fetch(n, 'POST /pull-updates', { body })));
  const header = new ByteReader(reader.blob(), 1);
  const position = { revision: header.text() };
  header.u8();
  const pageCount = header.varint();
  const pages = new Map<number, Uint8Array>();
  while (reader.left > 0) {
    const record = reader.blob();
    const number = record.subarray(1, 6).reduceRight((sum, byte) => sum * 128 + (byte & 127), 0);
    pages.set(number + 1, record.subarray(-PAGE_BYTES));
  }
  return save(site, 'turso', { position, pages, pageCount });
}

/** Syncs the replica `libsql` with `main` on node `n`, as `@libsql/client` does. */
export async function syncLibsql(site: Site, n: number): Promise<Synced> {
  const known = positionOf<{ generation: number; frame: number }>(site, 'libsql');
  let { generation, frame = 0 } = known;
  if (generation === undefined) {
    const info = await site.json<{ current_generation: number }>(n, 'GET /info');
    generation = info.current_generation;
    const file = await bytesOf(site.fetch(n, `GET /export/${generation}`));
    fs.writeFileSync(site.path('libsql.db'), file);
  }
  let pageCount = fs.statSync(site.path('libsql.db')).size / PAGE_BYTES;
  const pages = new Map<number, Uint8Array>();
  for (;;) {
    const response = site.fetch(n, `GET /sync/${generation}/${frame + 1}/${frame + 129}`);
    if ((await response).status === 400) {
      assert.deepEqual(await (await response).json(), { generation });
      return save(site, 'libsql', { position: { generation, frame }, pages, pageCount });
    }
    const frames = await bytesOf(response);
    for (let at = 0; at < frames.length; at += FRAME_HEADER_BYTES + PAGE_BYTES) {
      const page = frames.subarray(at + FRAME_HEADER_BYTES).subarray(0, PAGE_BYTES);
      pages.set(frames.readUInt32BE(at), page);
      pageCount = frames.readUInt32BE(at + 4);
      frame++;
    }
  }
}

function positionOf<Position>(site: Site, name: string): Partial<Position> {
  const file = site.path(`${name}.json`);
  return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : {};
}

async function bytesOf(pending: Promise<Response>): Promise<Buffer> {
  const response = await pending;
  const bytes = Buffer.from(await response.arrayBuffer());
  assert.equal(response.status, 200, String(bytes));
  return bytes;
}

interface Update {
  readonly position: object;
  readonly pages: ReadonlyMap<number, Uint8Array>;
  readonly pageCount: number;
}

function save(site: Site, name: string, { position, pages, pageCount }: Update): Synced {
  const path = site.path(`${name}.db`);
  const file = Buffer.alloc(pageCount * PAGE_BYTES);
  if (fs.existsSync(path)) fs.readFileSync(path).copy(file);
  for (const [number, page] of pages) file.set(page, (number - 1) * PAGE_BYTES);
  fs.writeFileSync(path, file);
  fs.writeFileSync(site.path(`${name}.json`), JSON.stringify(position));
  return { content: contentOfFile(path), isPartial: pages.size < pageCount };
}
