/**
 * Stops a node whose archive a restored or recovered cluster has taken over. That cluster may have
 * new addresses and a new secret, so the archive is the only place where the two meet.
 *
 * A cluster that sees the takeover happen was not lost: a trial has got its `--archive` by mistake.
 * It goes on, and clears the note `writer`, without which none of its nodes yields later.
 */

import { isOperational } from '../../base/system/failures.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { noted, readNotes } from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Access } from './encrypted-store.ts';
import { openArchive } from './restore.ts';
import { withDeadlines } from './store.ts';

const TICK_MS = 1000;

/** A node reads the archive after so many ticks without a leader, which no election takes. */
const TICKS_FIRST = 10;
const TICKS_AGAIN = 60;

/** A running cluster that reaches its archive notices a takeover well within this time. */
const NOTICE_MS = 300_000;

/** Looks for the successor of this node's cluster in the archive. */
export class TakeoverWatch {
  readonly #parts: Parts;
  readonly #access: Access;
  /** The note `writer` that is on the disk, and the index of the catalog at which it was read. */
  #saved: { readonly writer?: string | undefined; readonly index: number } = { index: 0 };

  constructor(parts: Parts, access: Access) {
    this.#parts = parts;
    this.#access = { ...access, store: withDeadlines(access.store, parts.clock) };
  }

  /** Checks while the cluster has no leader, and so no writer. Resolves when the node stops. */
  async run(catalog: ReplicatedDatabase): Promise<void> {
    const { scope } = this.#parts;
    for (let ticks = 0; !scope.isStopped; await scope.sleep(TICK_MS)) {
      await this.#saveNote().catch(scope.tolerate(isOperational));
      ticks = catalog.leader() === null ? ticks + 1 : 0;
      if (ticks % TICKS_AGAIN === TICKS_FIRST) await this.check();
    }
  }

  /** Reads the archive once. An unreadable archive stops nobody. */
  async check(): Promise<void> {
    await this.#check().catch(this.#parts.scope.tolerate(isOperational));
  }

  /** A node that starts without a leader knows only the catalog that it has saved. */
  async #saveNote(): Promise<void> {
    const { table } = this.#parts;
    const { index } = table;
    if (index === this.#saved.index) return;
    const { writer } = await readNotes(table);
    if (writer === this.#saved.writer || (await table.persist())) this.#saved = { writer, index };
  }

  async #check(): Promise<void> {
    const { node, table, clock, scope } = this.#parts;
    const { cluster: own, identity } = node.host;
    if ((await readNotes(table)).writer !== own) return;
    const { cluster, replaced = [] } = (await openArchive(this.#access)).manifest;
    const atMs = replaced.find((one) => one.cluster === own)?.atMs;
    if (atMs === undefined || cluster === null || scope.isStopped) return;
    const hasSeenIt = identity.startedAtMs < atMs && clock.calendar() < atMs + NOTICE_MS;
    if (hasSeenIt) await table.change(noted({ writer: '' }), STEP_MS);
    else identity.succession.yieldTo(cluster, atMs);
  }
}
