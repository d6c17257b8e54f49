// Three voters, a witness, a replica that has joined late, and an encrypted archive. The cluster
// has run on two days, so its oldest history has expired. It is killed while the archive is behind.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';

import type { Program } from '../../cluster/program.ts';
import { address, type Site } from '../site.ts';
import { archived, create, momentsOf, timesOf } from './make-steps.ts';
import { syncLibsql, syncTurso } from './replicas.ts';
import * as setup from './setup.ts';

const { KEYS, VOTERS, WITNESS, REPLICA, PASSWORD, commit, contentsOf } = setup;
const DAY_MS = 86_400_000;

/** What the tests expect of the cluster. */
export interface Cluster {
  readonly endMs: number;
  readonly contents: setup.Contents;
  /** The response to `GET /databases`. */
  readonly listed: Listed;
  /** The response to `GET /databases/NAME/history`, by name. */
  readonly commits: Readonly<Record<string, { readonly commits: readonly { index: number }[] }>>;
  /** Moments that the history and the archive have. */
  readonly moments: setup.Moments;
  /** Moments that only the archive has. */
  readonly expired: setup.Moments;
  /** Moments that only the history has. */
  readonly unarchived: setup.Moments;
  /** The last content of each dropped database whose name is free. */
  readonly dropped: setup.Contents;
  /** The databases that the archive has last, and at a time before the renames and drops. */
  readonly inArchive: setup.Contents;
  readonly earlier: { readonly time: string; readonly contents: setup.Contents };
  /** The undo that a restore of `shop` has promised. */
  readonly undo: { readonly index: number; readonly content: string };
  readonly users: unknown;
  readonly token: string;
  /** The change streams of `main` and `shop`. The first event of `shop` precedes its rename. */
  readonly streams: Readonly<Record<string, readonly setup.Change[]>>;
  /** An id in the stream of `shop` from before its load. */
  readonly replacedId: string;
  readonly undelivered: readonly string[];
  readonly replies: readonly Reply[];
  /** A request of the client library from before the load of `shop`. */
  readonly replacedReply: Reply;
  /** The rows of `SEARCHES`. */
  readonly found: readonly setup.Rows[];
}

export interface Listed {
  readonly databases: readonly {
    readonly name: string;
    readonly id: number;
    readonly settings: { readonly sinks: Record<string, { position?: string }> };
  }[];
  readonly dropped: readonly object[];
}

export interface Reply {
  readonly name: string;
  readonly key: string;
  readonly sql: string;
  readonly reply: unknown;
}

export async function cluster(site: Site): Promise<Cluster> {
  fs.mkdirSync(site.path('archive'));
  site.env['QUORLITE_ARCHIVE'] = setup.archiveOf(site);
  const expired = await firstDay(site);
  site.setClock(Date.now());
  site.env['QUORLITE_ARCHIVE_KEY'] = `${KEYS.new},${KEYS.old}`;
  await start(site);
  const token = await addUsers(site);
  const story = new Story(site);
  await story.begin();
  await archived(site);
  const earlier = { contents: await contentsOf(site), time: await setup.timeBetween(site) };
  const replaced = await story.replaceShop();
  const dropped = await story.reuseNames();
  setup.startNode(site, REPLICA);
  await site.ready(REPLICA);
  const delivered = await story.renameShop();
  // A change of users also saves the catalog, and so the position of the sink.
  await site.json(1, 'DELETE /users/app/tokens/revoked');
  await story.checkpoint();
  await archived(site);
  const inArchive = await contentsOf(site);

  fs.renameSync(site.path('archive'), site.path('unmounted'));
  const unarchived: setup.Moments[number][] = [];
  for (const name of ['main', 'shop', 'chain'])
    unarchived.push(...momentsOf(name, await commit(site, name, 'last')));
  await site.ready(...VOTERS, REPLICA);
  const streams = {
    main: await setup.changesOf(site, 1, 'since=0'),
    shop: await setup.changesOf(site, 1, 'since=0&db=shop'),
  };
  const listed = await site.json<Listed>(1, 'GET /databases');
  const commits: Record<string, Cluster['commits'][string]> = {};
  for (const name of ['main', 'shop', 'chain', 'dropped', 'revived'])
    commits[name] = await site.json(1, `GET /databases/${name}/history`);
  const expected = {
    ...replaced,
    contents: await contentsOf(site),
    users: await site.json(1, 'GET /users'),
    found: await setup.query(site, 'search', setup.SEARCHES),
    undelivered: streams.shop.map(({ id }) => id).filter((id) => !delivered.includes(id)),
    moments: story.moments,
    replies: story.replies,
  };
  await site.kill();
  fs.renameSync(site.path('unmounted'), site.path('archive'));
  const past = { expired, unarchived, earlier, inArchive, dropped, commits };
  return { endMs: site.nowMs(), listed, token, streams, ...past, ...expected };
}

/** Writes two days ago, with the old key. The short retention makes the archive get a summary. */
async function firstDay(site: Site): Promise<setup.Moments> {
  site.setClock(Date.now() - 2 * DAY_MS);
  site.env['QUORLITE_ARCHIVE_KEY'] = KEYS.old;
  site.env['QUORLITE_ARCHIVE_RETENTION'] = '10s';
  const nodes = await start(site);
  const created = await create(site, 'main');
  await create(site, 'idle');
  await archived(site);
  const summarized = await commit(site, 'main', 'main before the summary');
  await site.eventually(() => assert.equal(fs.readdirSync(site.path('archive/index')).length, 1));
  const last = await commit(site, 'main', 'main after the summary');
  await archived(site);
  await setup.stop(...nodes);
  delete site.env['QUORLITE_ARCHIVE_RETENTION'];
  return momentsOf('main', created, summarized, last);
}

async function start(site: Site): Promise<Program[]> {
  const nodes = [...VOTERS, WITNESS].map((n) => setup.startNode(site, n));
  await site.ready(...VOTERS, WITNESS);
  return nodes;
}

async function addUsers(site: Site): Promise<string> {
  await site.json(1, 'PUT /users/root', { password: PASSWORD, perms: ['all'] });
  Object.assign(site.headers, setup.login('root'));
  await site.json(1, 'PUT /users/app', { databases: { shop: ['query'] } });
  await site.json(1, 'POST /users/app/tokens/revoked');
  return (await site.json<{ token: string }>(1, 'POST /users/app/tokens/valid')).token;
}

/** The second day. Each moment is noted under the name that its database has at the end. */
class Story {
  readonly moments: setup.Moments[number][] = [];
  readonly replies: Reply[] = [];
  readonly #site: Site;
  readonly #created = new Map<string, setup.State>();

  constructor(site: Site) {
    this.#site = site;
  }

  async begin(): Promise<void> {
    const site = this.#site;
    await this.#commit('main', 'main before the mistake', 'CREATE TABLE lost AS SELECT 1');
    await this.#commit('main', 'main after the mistake', 'DROP TABLE lost', 'DELETE FROM item');
    const large = "INSERT INTO item (value) VALUES (printf('%.20000c', 'y'))";
    await this.#commit('main', 'main with pages that replicas keep', large);
    await site.json(1, 'POST /databases/main/settings', { changes: true, foreignKeys: true });
    const settings: Record<string, object> = {
      draft: { changes: true, historyMs: 3 * DAY_MS },
      dropped: { maxBytes: 1_000_000 },
    };
    for (const name of 'draft dropped chain again revived live staging search'.split(' '))
      this.#created.set(name, await create(site, name, settings[name]));
    await this.#addVectors();
    const idle = await setup.contentOf(site, 'idle');
    this.moments.push(['idle', await setup.timeBetween(site), idle]);
  }

  /** `shop`, which is still named `draft`, is forked, restored and loaded. */
  async replaceShop(): Promise<Pick<Cluster, 'undo' | 'replacedId' | 'replacedReply'>> {
    const site = this.#site;
    const created = this.#createdState('draft');
    const mistake = await commit(site, 'draft', 'shop after the mistake', 'DELETE FROM item');
    await site.json(1, `POST /databases/draft/fork?to=forked&at=${created.index}`);
    await this.#commit('forked', 'forked from the past');
    await commit(site, 'forked', 'forked at the end');
    const line = `POST /databases/draft/restore?at=${created.time}`;
    const { undo } = await site.json<{ undo: number }>(1, line);
    const restoredAt = await setup.timeBetween(site);
    const replacedReply = await this.#writeOnce('draft', `quorlite:early:1:0:${undo + 1}`);
    const restored = await commit(site, 'draft', 'last');
    const [event] = await setup.changesOf(site, 1, 'since=0&db=draft');
    assert.ok(event !== undefined);
    await archived(site);
    const body = await (await site.fetch(1, 'GET /db/backup?db=idle')).arrayBuffer();
    assert.ok((await site.fetch(1, 'POST /databases/draft/load', { body })).ok);
    this.moments.push(...momentsOf('shop', created, mistake, restored));
    this.moments.push(['shop', restoredAt, created.content]);
    this.moments.push(['shop', await setup.timeBetween(site), await setup.contentOf(site, 'idle')]);
    return {
      undo: { index: undo, content: mistake.content },
      replacedId: event.id,
      replacedReply: { ...replacedReply, name: 'shop' },
    };
  }

  /** Changes a protocol, and drops databases. Returns the one whose name stays free. */
  async reuseNames(): Promise<setup.Contents> {
    const site = this.#site;
    const chain = { protocol: 'chain', chain: { order: ['n2', 'n3', 'n1'] } };
    await site.json(1, 'POST /databases/chain/settings', chain);
    this.moments.push(...momentsOf('chain', this.#createdState('chain')));
    await this.#commit('chain', 'chain on a chain');

    const last = await commit(site, 'dropped', 'dropped at the end');
    this.moments.push(...momentsOf('dropped', this.#createdState('dropped')));
    for (const name of ['dropped', 'again', 'revived', 'live'])
      await site.json(1, `DELETE /databases/${name}`);
    await create(site, 'again');
    await site.json(1, 'POST /databases/revived/restore');
    for (const name of ['again', 'revived']) {
      this.moments.push(...timesOf(name, this.#createdState(name)));
      await this.#commit(name, `${name} after the drop`);
    }
    // Release 0.3 finds the dropped `live` only when it restores a cluster, so `earlier` has it.
    await site.json(1, 'POST /databases/staging/rename?to=live');
    await this.#commit('live', 'staging has become live');
    await commit(site, 'live', 'live at the end');
    return { dropped: last.content };
  }

  /** Renames `draft` while a sink follows it. Returns the ids that the sink has delivered. */
  async renameShop(): Promise<readonly string[]> {
    const site = this.#site;
    using receiver = await setup.receive(site);
    const sinks = { hook: { url: `http://${address(setup.RECEIVER)}/`, retryMaxMs: 500 } };
    await site.json(1, 'POST /databases/draft/settings', { sinks });
    const loaded = await commit(site, 'draft', 'shop before the rename');
    this.moments.push(...momentsOf('shop', loaded));
    const reply = await this.#writeOnce('draft', `quorlite:client:1:0:${loaded.index}`);
    this.replies.push({ ...reply, name: 'shop' });
    await site.json(1, 'POST /databases/draft/rename?to=shop');
    await this.#commit('shop', 'shop after the rename');
    return await site.eventually(async () => {
      const ids = [...receiver.ids];
      const { databases } = await site.json<Listed>(1, 'GET /databases');
      const sink = databases.find(({ name }) => name === 'shop')?.settings.sinks['hook'];
      assert.deepEqual([ids.length, sink?.position], [3, ids[2]?.split('@')[0]]);
      return ids;
    });
  }

  /** Leaves commits and replies on both sides of a checkpoint, and syncs replicas after it. */
  async checkpoint(): Promise<void> {
    const site = this.#site;
    this.replies.push(await this.#writeOnce('main', 'before-the-checkpoint'));
    for (const name of ['main', 'shop']) {
      await commit(site, name, `${name} before the checkpoint`);
      await site.ready(...VOTERS, REPLICA);
      for (const n of [...VOTERS, REPLICA]) await site.json(n, `POST /snapshot?db=${name}`);
      await this.#commit(name, `${name} after the checkpoint`);
    }
    await syncLibsql(site, 1);
    this.replies.push(await this.#writeOnce('main', 'after-the-checkpoint'));
    this.replies.push(await this.#writeOnce('shop', 'in-shop'));
    await syncLibsql(site, 1);
    await syncTurso(site, 1);
  }

  async #addVectors(): Promise<void> {
    const site = this.#site;
    const vector = `(SELECT json_group_array((n.value * 37 + d.value * d.value * n.value) % 23 - 11)
      FROM generate_series(1, 8) AS d)`;
    const files = {
      '1_note.sql': `CREATE TABLE note (id INTEGER PRIMARY KEY, text, meaning F32_BLOB(8),
          wide F64_BLOB(8), bytes F8_BLOB(8), bits F1BIT_BLOB(8));
        CREATE INDEX by_cosine ON note (libsql_vector_idx(meaning));
        CREATE INDEX by_l2 ON note (libsql_vector_idx(meaning, 'metric=l2'));
        CREATE INDEX by_sign ON note (libsql_vector_idx(meaning, 'prefilter=1bit', 'oversample=2'));
        CREATE INDEX of_even ON note (libsql_vector_idx(meaning)) WHERE id % 2 = 0;
        CREATE INDEX by_bytes ON note (libsql_vector_idx(bytes));
        CREATE INDEX of_teens ON note (text) WHERE text REGEXP '^note 1\\d$';`,
      '2_rows.sql': `INSERT INTO note SELECT id, 'note ' || id, vector(v), vector64(v), vector8(v),
        vector1bit(v) FROM (SELECT n.value AS id, ${vector} AS v
        FROM generate_series(1, 22) AS n);`,
    };
    fs.mkdirSync(site.path('migrations'));
    for (const [name, sql] of Object.entries(files))
      fs.writeFileSync(site.path(`migrations/${name}`), sql);
    const { connect } = await site.import<setup.Client>('quorlite/client');
    await using db = connect({ nodes: [site.url(1)], database: 'search', ...setup.CLIENT });
    await db.migrate(site.path('migrations'));
  }

  async #commit(name: string, value: string, ...more: readonly string[]): Promise<void> {
    this.moments.push(...momentsOf(name, await commit(this.#site, name, value, ...more)));
  }

  async #writeOnce(name: string, key: string): Promise<Reply> {
    const sql = `INSERT INTO item (value) VALUES ('${key}') RETURNING id, random() % 1000000`;
    const line = `POST /db/request?db=${name}`;
    const reply = await this.#site.json(1, line, [sql], { 'Idempotency-Key': key });
    return { name, key, sql, reply };
  }

  #createdState(name: string): setup.State {
    const state = this.#created.get(name);
    assert.ok(state !== undefined, name);
    return state;
  }
}
