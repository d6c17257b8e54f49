/** Replicas in clients, which sync as Turso's and libSQL's do, but without HTTP. */

import { checksum } from '../../src/base/disk/crc.ts';
import type { PageUpdate } from '../../src/database/replicas/page-source.ts';
import { parseRevision } from '../../src/database/replicas/revision.ts';
import { LibsqlSync, type SyncLimits } from '../../src/server/replicas/libsql-sync.ts';
import type { Position } from '../../src/server/replicas/positions.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import type { Draw } from '../common/random.ts';
import type { Answer, Cluster } from './cluster.ts';
import type { Machine, Running } from './machine.ts';
import type { States } from './states.ts';

/** What the replicas of a run share. */
export interface Setting {
  readonly cluster: Cluster;
  readonly states: States;
  readonly limits: SyncLimits;
  /** The positions that nodes have sent pages for. None may be given out twice. */
  readonly given: Set<string>;
}

/** Everything that a client stores. */
interface Files {
  /** As in a real file, old pages stay beyond the end of the database. */
  readonly bytes: Uint8Array;
  readonly revision: string;
  readonly position: Position | null;
  /** Tests for a state that is recent enough for a sync that broke off. Null if none did. */
  readonly owed: ((sum: number) => boolean) | null;
  readonly sum: number;
}

const NO_FILES: Files = {
  bytes: Uint8Array.of(),
  revision: '',
  position: null,
  owed: null,
  sum: 0,
};

/**
 * Follows a database name through one node after another. After each sync, it must equal byte for
 * byte a committed state that no node had left behind when the sync began.
 */
export class Client {
  /** Assign another client's files to copy its replica. */
  files: Files = NO_FILES;
  readonly #setting: Setting;
  readonly #name: string;
  readonly #client: string;
  readonly #draw: Draw;

  constructor(setting: Setting, name: string, client: string) {
    [this.#setting, this.#name, this.#client] = [setting, name, client];
    this.#draw = setting.cluster.world.drawFor(client);
  }

  async syncAsTurso(machine: Machine): Promise<void> {
    const [before, isCurrent] = [this.files, this.#setting.states.fromNow()];
    const waitMs = this.#draw.percent(30) ? 1000 : 0;
    const answer = await this.#ask(machine, `pull ${before.revision}`, async (running) => {
      const update = await this.#pull(running, before.revision, waitMs);
      return this.#received(running, update, before).finally(update.release);
    });
    if (answer.kind !== 'done') return;
    this.files = answer.value;
    this.#judge(isCurrent);
  }

  /** Sends each request to the machine that `pick` returns. Returns false if it must start anew. */
  async syncAsLibsql(pick: () => Machine): Promise<boolean> {
    const { cluster, states } = this.#setting;
    // A sync that continues a broken one may end at once.
    const owed = this.files.owed ?? states.fromNow();
    for (this.files = { ...this.files, owed }; ;) {
      const { position } = this.files;
      const answer = await this.#ask(pick(), `sync ${JSON.stringify(position)}`, (running) =>
        this.#step(running),
      );
      if (answer.kind === 'refused' && answer.message.includes('Delete the files')) {
        cluster.world.count('replica started anew');
        this.files = NO_FILES;
        return false;
      }
      if (answer.kind !== 'done') return true;
      const isOver = answer.value.position === position;
      this.files = { ...answer.value, owed: isOver ? null : owed };
      if (isOver || answer.value.position?.frame !== 0) this.#judge(owed);
      if (isOver) return true;
    }
  }

  async #step(running: Running): Promise<Files> {
    const { cluster, limits, given } = this.#setting;
    const sync = new LibsqlSync(running.node.databases, limits);
    let { files } = this;
    const request = {
      pull: (revision: string) => this.#pull(running, revision, 0),
      send: async (update: PageUpdate, position: Position): Promise<void> => {
        const key = JSON.stringify(position);
        if (given.has(key)) cluster.world.violate('replica', `${key} was given out twice`);
        given.add(key);
        files = { ...(await this.#received(running, update, files)), position };
      },
    };
    const at = files.position;
    if (at === null) await sync.file(this.#draw.between(2 ** 20, 2 ** 30), request);
    const generation = at === null ? null : await sync.frames(at, request);
    if (generation === null || generation === at?.generation) return files;
    cluster.world.count('replica changed generation');
    return { ...files, position: { generation, frame: 0 } };
  }

  async #pull({ node }: Running, revision: string, waitMs: number): Promise<PageUpdate> {
    return (await node.databases.find(this.#name)).pull({ revision, waitMs, timeoutMs: 5000 });
  }

  async #received({ node }: Running, update: PageUpdate, before: Files): Promise<Files> {
    const { revision, pageCount, pages, read } = update;
    // Writes, checkpoints and snapshots go on while a client reads.
    if (this.#draw.percent(15)) await new Promise<void>((end) => node.clock.after(500, end));
    const bytes = new Uint8Array(Math.max(before.bytes.length, pageCount * PAGE_BYTES));
    bytes.set(before.bytes);
    const numbers = pages ?? Array.from({ length: pageCount }, (_, at) => at + 1);
    for (const [at, page] of numbers.entries()) {
      await update.fetch?.(at, at + 1);
      read(page, bytes, (page - 1) * PAGE_BYTES);
    }
    this.#setting.cluster.world.count(`replica got ${pages === null ? 'all pages' : 'changes'}`);
    return { ...before, bytes, revision, sum: checksum(bytes.subarray(0, pageCount * PAGE_BYTES)) };
  }

  async #ask(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<Files>,
  ): Promise<Answer<Files>> {
    const answer = await this.#setting.cluster.ask(machine, { client: this.#client, what, run });
    // Some responses are lost.
    return this.#draw.percent(5) ? { kind: 'unknown' } : answer;
  }

  #judge(isCurrent: (sum: number) => boolean): void {
    const { revision, sum } = this.files;
    // A database without pages may have no entry, and so no recorded state.
    if (parseRevision(revision)?.pageCount === 0 || isCurrent(sum)) return;
    const text = `${this.#client} has no current state of ${this.#name} at ${revision}`;
    this.#setting.cluster.world.violate('replica', text);
  }
}
