// Tier: service

// Runs real Django and Rails on three sidecars with default options. It takes some minutes.
// PYTHON names a Python that has Django 5.1 or newer. STOP_SECONDS=5 shortens the outage.

import assert from 'node:assert/strict';
import { type ChildProcessByStdio, spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { runProgram } from '../cluster/program.ts';
import { rowsOf } from '../sidecar/content.ts';
import { fileOf, Machines, shows, statusWhen, TIMEOUT_MS } from '../sidecar/machines.ts';

const STOP_MS = 1000 * Number(process.env['STOP_SECONDS'] ?? 60);

const DJANGO = {
  name: 'Django',
  program: [
    process.env['PYTHON'] ?? 'python3',
    '-B',
    `${import.meta.dirname}/sites/django_site.py`,
  ],
  probe: ['-c', 'import django'],
  install: 'pip install django',
  users: 'auth_user',
  groups: 'auth_group',
  members: 'auth_user_groups',
  posts: 'blog_post',
  notes: 'blog_note',
};

const RAILS = {
  name: 'Rails',
  program: ['ruby', `${import.meta.dirname}/sites/rails_site.rb`],
  probe: ['-ractive_record', '-rsqlite3', '-e', ''],
  install: 'apt install ruby-activerecord ruby-sqlite3',
  users: 'users',
  groups: 'groups',
  members: 'groups_users',
  posts: 'posts',
  notes: 'notes',
};

type Framework = typeof DJANGO;

for (const framework of [DJANGO, RAILS]) {
  test(`${framework.name} on three nodes loses no write`, { timeout: 900_000 }, async (t) => {
    const { status } = spawnSync(framework.program[0] ?? '', framework.probe);
    assert.equal(status, 0, `${framework.name} is missing. Run: ${framework.install}`);
    await using machines = await Machines.start('CREATE TABLE unused (id PRIMARY KEY)', []);
    using run = new Run(machines, framework);
    await run.step(t, 'the first migration', () => run.install());
    await run.step(t, 'users and posts on two nodes at once', () => run.createOnBoth(50));
    await run.step(t, 'logins during password changes', () => run.changePasswords(10));
    await run.step(t, 'a stopped sidecar', () => run.stopSidecar());
    for (const [at, what] of ['adds', 'alters', 'removes', 'drops'].entries())
      await run.step(t, `a migration that ${what}`, () => run.migrate(at + 2));
    await run.checkEnd(t);
  });
}

/** A process of the application. */
class App {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;

  constructor([command = '', ...args]: readonly string[], file: string) {
    this.#child = spawn(command, [...args, file], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /** Runs a command. `error` is set if the database refused it. */
  async attempt(...command: readonly unknown[]): Promise<{ value?: unknown; error?: string }> {
    this.#child.stdin.write(`${JSON.stringify(command)}\n`);
    return JSON.parse(String((await this.#lines.next()).value)) as object;
  }

  async do(...command: readonly unknown[]): Promise<unknown> {
    const { value, error } = await this.attempt(...command);
    assert.equal(error, undefined);
    return value;
  }

  close(): void {
    this.#child.stdin.end();
  }
}

/** The applications, and what they have acknowledged. */
class Run implements Disposable {
  readonly #machines: Machines;
  readonly #framework: Framework;
  readonly #apps: readonly [App, App, App];
  readonly #passwords = new Map<string, string>();
  readonly #loggedIn = new Set<string>();
  readonly #posts = new Map<string, string | null>();
  readonly #notes: string[] = [];
  #serial = 0;

  constructor(machines: Machines, framework: Framework) {
    const start = (at: number): App => new App(framework.program, this.#file(at));
    [this.#machines, this.#framework] = [machines, framework];
    this.#apps = [start(0), start(1), start(2)];
  }

  /** Runs `work`, waits for equal files, and compares them with what was acknowledged. */
  async step(t: TestContext, name: string, work: () => Promise<void>): Promise<void> {
    await work();
    await this.#machines.converged();
    const { unprotected } = await statusWhen(this.#machines.cluster.url(0), () => true);
    assert.deepEqual(unprotected, {});
    const { users, groups, members, posts } = this.#framework;
    const own = `SELECT username, name FROM ${users} AS u JOIN ${members} ON user_id = u.id
      JOIN ${groups} AS g ON g.id = group_id ORDER BY 1`;
    assert.deepEqual(
      this.#rows(own),
      [...this.#passwords.keys()].sort().map((one) => [one, one]),
    );
    assert.deepEqual(new Map(this.#rows(`SELECT title, body FROM ${posts}`) as never), this.#posts);
    const active = this.#rows(`SELECT username FROM ${users} WHERE last_login NOT NULL`).flat();
    for (const one of this.#loggedIn) assert.ok(active.includes(one), `${one} has no last login`);
    for (const [one, password] of [...this.#passwords].filter(([, now]) => now !== 'first'))
      assert.equal(await this.#apps[2].do('log_in', one, password), true, `password of ${one}`);
    await this.#machines.converged();
    t.diagnostic(`${name}: ${this.#passwords.size} users, ${this.#posts.size} posts, equal files`);
  }

  async install(): Promise<void> {
    await this.#apps[0].do('migrate', 1);
    await this.#apps[0].do('add_post', 'no body', null);
    this.#posts.set('no body', null);
  }

  async createOnBoth(count: number): Promise<void> {
    const create = async (app: App): Promise<void> => {
      for (let left = count; left > 0; left--) {
        const name = `user${++this.#serial}`;
        await app.do('add_user', name);
        this.#passwords.set(name, 'first');
        assert.ok(await this.#post(app));
      }
    };
    await Promise.all(this.#apps.slice(0, 2).map(create));
  }

  /** Changes passwords on the first node, while their users log in on the second. */
  async changePasswords(count: number): Promise<void> {
    const [a, b] = this.#apps;
    const names = [...this.#passwords].filter(([, now]) => now === 'first').map(([name]) => name);
    for (const name of names.slice(0, count)) {
      const logIn = async (): Promise<void> => {
        for (let left = 5; left > 0; left--)
          if ((await b.do('log_in', name, 'first')) === true) this.#loggedIn.add(name);
      };
      await Promise.all([logIn(), a.do('set_password', name, `new ${name}`)]);
      this.#passwords.set(name, `new ${name}`);
    }
  }

  async stopSidecar(): Promise<void> {
    const { cluster } = this.#machines;
    const [a, b] = this.#apps;
    await cluster.node(1).stop(TIMEOUT_MS);
    const outage = delay(STOP_MS);
    const deleted = [...this.#passwords.keys()].at(-1) ?? '';
    await a.do('delete_user', deleted);
    this.#passwords.delete(deleted);
    assert.equal(await b.do('log_in', deleted, 'first'), true);
    await this.changePasswords(5);
    await this.createOnBoth(10);
    await outage;
    await cluster.restart(1);
    await this.#machines.converged();
    // The session of the deleted user is an orphan where it has a foreign key.
    for (const [table, rowid] of this.#rows('PRAGMA foreign_key_check')) {
      await statusWhen(cluster.url(0), ({ orphans }) => orphans[String(table)] === 1);
      this.#machines.apps[0].exec(`DELETE FROM ${String(table)} WHERE rowid = ${Number(rowid)}`);
    }
  }

  /** Migrates on the first node. The second writes until all files have the migration. */
  async migrate(step: number): Promise<void> {
    const [a, b] = this.#apps;
    const titles = [...this.#posts.keys()].slice(1);
    const state = { isOver: false };
    const write = async (): Promise<void> => {
      for (let at = 0; !state.isOver; at++) {
        await this.#post(b);
        const [title = '', text] = [titles[at % titles.length], `text ${++this.#serial}`];
        if ((await b.attempt('edit_post', title, text)).error === undefined)
          this.#posts.set(title, text);
        if ((await b.attempt('add_note', text)).error === undefined) this.#notes.push(text);
      }
    };
    const writing = write();
    try {
      await a.do('migrate', step);
      for (let left = 3; left > 0; left--) assert.ok(await this.#post(a));
      const list = this.#framework === DJANGO ? 'django_migrations' : 'schema_migrations';
      const count = `SELECT count(*) FROM ${list}`;
      await shows(this.#machines.apps[1], count, String(rowsOf(this.#machines.apps[0], count)));
    } finally {
      state.isOver = true;
      await writing;
    }
    if (step === 3) this.#posts.set('no body', 'empty');
  }

  async checkEnd(t: TestContext): Promise<void> {
    const { posts, notes } = this.#framework;
    const [, app] = this.#machines.apps;
    assert.deepEqual(this.#rows(`SELECT DISTINCT status FROM ${posts}`), [['draft']]);
    const saved = rowsOf(
      app,
      `SELECT saved_in FROM __marmot__conflicts WHERE table_name = '${notes}'`,
    );
    assert.deepEqual(rowsOf(app, `SELECT text FROM ${String(saved)}`).flat(), this.#notes);
    const doctor = await runProgram(['doctor', 'cluster', this.#machines.cluster.url(0)]);
    assert.match(doctor.stdout, /warning +sidecar +n2: \d+ conflict.*Errors: 0/s);
    const sql =
      'SELECT count(*), table_name, columns, reason FROM __marmot__conflicts GROUP BY 2, 3, 4';
    for (const row of rowsOf(app, sql)) t.diagnostic(`saved on n2: ${row.join(' ')}`);
  }

  [Symbol.dispose](): void {
    for (const app of this.#apps) app.close();
  }

  /** Adds a post. It fails if a migration arrives between reading the schema and writing. */
  async #post(app: App): Promise<boolean> {
    const title = `post ${++this.#serial}`;
    const isDone = (await app.attempt('add_post', title, 'body')).error === undefined;
    if (isDone) this.#posts.set(title, 'body');
    return isDone;
  }

  #rows(sql: string): unknown[][] {
    return rowsOf(this.#machines.apps[2], sql);
  }

  #file(at: number): string {
    return fileOf(this.#machines.cluster.node(at).spec);
  }
}
