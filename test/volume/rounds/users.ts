/** The users of one round. They remember what each answer has promised, and check it later. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { type Answered, isAcknowledged, numberIn, send } from '../../fault/sql.ts';
import {
  type BulkWriter,
  CONTENT,
  type Content,
  fillOf,
  type Route,
  type Told,
  toldBy,
} from '../bulk-writer.ts';
import { HOLDER, MIB, type SmallSite } from '../small-site.ts';
import { sh } from '../volume-test.ts';
import type { Work } from './plan.ts';

/** A writer for each route. They last for all rounds. */
export type Writers = Readonly<Record<Route, BulkWriter>>;

const CALL_MS = 60_000;

/** Call `perform` for each work, then `check` when all nodes have room, and then `cleanUp`. */
export class Users {
  readonly #site: SmallSite;
  readonly #writers: Writers;
  /** Each gets a machine with data. */
  readonly #checks: ((at: number) => Promise<void>)[] = [];
  readonly #cleanUps: (() => Promise<unknown>)[] = [];

  constructor(site: SmallSite, writers: Writers) {
    this.#site = site;
    this.#writers = writers;
  }

  /** `name` is for whatever the work creates. */
  perform(name: string, work: Work): Promise<Told> {
    const writer = this.#writers[work.route];
    switch (work.kind) {
      case 'commit':
        return writer.commit(work.mebibytes, work.via);
      case 'vacuum':
        return writer.run('VACUUM', work.via);
      case 'file':
        return this.#upload(name, work);
      case 'load':
        return this.#load(name, work);
      case 'fork':
        return work.route === 'sql' ? this.#forkDatabase(name, work) : this.#forkVolume(name, work);
      case 'backup':
        return this.#backUp(name, work);
    }
  }

  async check(): Promise<void> {
    for (const check of this.#checks) for (const at of this.#site.hosts) await check(at);
  }

  async cleanUp(): Promise<void> {
    for (const cleanUp of this.#cleanUps) await cleanUp();
    await sh(this.#site.machines.root, 'rm -f ./*.file');
  }

  async #upload(name: string, { mebibytes }: Work): Promise<Told> {
    const site = this.#site;
    const bytes = randomBytes(mebibytes * MIB);
    await writeFile(this.#pathOf(name), bytes);
    this.#cleanUps.push(() => site.runScript(`rm -f ${name}`));
    const { status } = await site.runScript(
      `dd if=${this.#pathOf(name)} of=${name} bs=1M conv=fsync`,
    );
    if (status !== 200) return 'unknown';
    this.#checks.push(async (at) => {
      const url = `${site.machines.url(at)}/volumes/data/file?path=${name}`;
      const stored = await site.poll(`${name} on m${at}`, {
        ask: async () => compare(await download(url), bytes),
        fits: (result) => result !== 'no answer',
      });
      assert.equal(stored, 'equal', `${name} on m${at}`);
    });
    return 'done';
  }

  async #load(name: string, { mebibytes, via }: Work): Promise<Told> {
    const { root } = this.#site.machines;
    const sql = `CREATE TABLE bulk (id, data); ${fillOf(mebibytes)}; SELECT count(*) FROM bulk`;
    const rows = Number(
      await sh(root, `sqlite3 ${this.#pathOf(name)} 'PRAGMA synchronous = OFF; ${sql}'`),
    );
    const url = `${this.#site.machines.url(via)}/databases/${name}/load`;
    const told = toldBy(await call('POST', url, await readFile(this.#pathOf(name))));
    this.#cleanUps.push(() => dropDatabase(this.#site, name));
    this.#expect(name, told, async (at) => numberIn(await this.#count(at, name)) === rows);
    return told;
  }

  async #forkDatabase(name: string, { via }: Work): Promise<Told> {
    const writer = this.#writers.sql;
    const wanted = writer.acknowledged;
    const url = `${this.#site.machines.url(via)}/databases/${writer.database}/fork?to=${name}`;
    const told = toldBy(await send(url, '', CALL_MS));
    this.#cleanUps.push(() => dropDatabase(this.#site, name));
    this.#expect(name, told, (at) => isCopy(writer, { at, database: name, wanted }));
    return told;
  }

  async #forkVolume(name: string, { via }: Work): Promise<Told> {
    const writer = this.#writers.volume;
    const wanted = writer.acknowledged;
    const url = `${this.#site.machines.url(via)}/volumes/fork`;
    const answer = await send(url, JSON.stringify({ volume: 'data', copy: name }), CALL_MS);
    // A fork that has failed may stay as an unfinished volume.
    const told = isAcknowledged(answer) ? 'done' : 'unknown';
    const database = `${name}.${writer.database}`;
    this.#cleanUps.push(() => dropVolume(this.#site, name));
    this.#expect(database, told, (at) => isCopy(writer, { at, database, wanted }));
    return told;
  }

  /** With `vacuum`, the node writes the whole backup to its disk. */
  async #backUp(name: string, { route, via }: Work): Promise<Told> {
    const { machines } = this.#site;
    const writer = this.#writers[route];
    const wanted = writer.acknowledged;
    const bytes = await download(`${machines.url(via)}/db/backup?vacuum&db=${writer.database}`);
    if (bytes === null) return 'refused';
    await writeFile(this.#pathOf(name), bytes);
    const text = await sh(machines.root, `sqlite3 ${this.#pathOf(name)} "${CONTENT}"`);
    assert.ok(writer.holds(JSON.parse(text) as Content, wanted), `${name} lacks commits`);
    return 'done';
  }

  /** A new database must be on each node if it was acknowledged, and on none if it was refused. */
  #expect(database: string, told: Told, isOn: (at: number) => Promise<boolean>): void {
    if (told === 'unknown') return;
    const isAbsent = async (at: number): Promise<boolean> =>
      (await this.#count(at, database)).code === 'unknown-database';
    this.#checks.push(async (at) => {
      await this.#site.poll(`${database} on m${at}, which was ${told}`, {
        ask: () => (told === 'done' ? isOn(at) : isAbsent(at)),
        fits: (holds) => holds,
      });
    });
  }

  #count(at: number, database: string): Promise<Answered> {
    const url = `${this.#site.machines.url(at)}/db/query?level=none&db=${database}`;
    return send(url, JSON.stringify(['SELECT count(*) FROM bulk']), CALL_MS);
  }

  #pathOf(name: string): string {
    return join(this.#site.machines.root, `${name}.file`);
  }
}

/** Repeats the drop until the database is gone. */
export async function dropDatabase(site: SmallSite, name: string): Promise<void> {
  await site.poll(`the drop of ${name}`, {
    ask: () => call('DELETE', `${site.machines.url(HOLDER)}/databases/${name}`, null),
    fits: (answer) => isAcknowledged(answer) || answer.code === 'unknown-database',
  });
}

/** Like `send`, for other methods and bodies. */
export async function call(
  method: string,
  url: string,
  body: Buffer<ArrayBuffer> | null,
): Promise<Answered> {
  try {
    const response = await fetch(url, { method, body, signal: AbortSignal.timeout(CALL_MS) });
    const code = response.headers.get('x-quorlite-error') ?? '';
    return { status: response.status, text: await response.text(), code };
  } catch (error) {
    return { status: 0, text: String(error), code: '' };
  }
}

async function dropVolume(site: SmallSite, volume: string): Promise<void> {
  const url = `${site.machines.url(HOLDER)}/volumes/drop`;
  await site.poll(`the drop of ${volume}`, {
    ask: () => send(url, JSON.stringify({ volume, force: true }), CALL_MS),
    fits: (answer) => isAcknowledged(answer) || answer.code === 'unknown-database',
  });
}

async function isCopy(
  writer: BulkWriter,
  { at, database, wanted }: { at: number; database: string; wanted: readonly number[] },
): Promise<boolean> {
  const content = await writer.read(at, `level=none&db=${database}`);
  return content !== null && writer.holds(content, wanted);
}

/** Returns null if the node refuses, or breaks the connection. */
async function download(url: string): Promise<Buffer | null> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(CALL_MS) });
    const bytes = Buffer.from(await response.arrayBuffer());
    return response.ok ? bytes : null;
  } catch {
    return null;
  }
}

function compare(stored: Buffer | null, bytes: Buffer): 'equal' | 'different' | 'no answer' {
  if (stored === null) return 'no answer';
  return stored.equals(bytes) ? 'equal' : 'different';
}
