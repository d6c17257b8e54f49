/**
 * Stops a node whose branch a restored or recovered cluster has closed. That cluster may have new
 * addresses and a new secret, so the archive is the only place where the two meet.
 *
 * A cluster that ran at that time was not lost, and the other one is a trial. It goes on, and
 * clears the note `writer` until it has opened its branch again. Without that note, no node yields.
 */

import { isOperational } from '../../base/system/failures.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { keysIn, noted, readNotes } from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Archive } from './branches/archive.ts';
import { type Closing, successorOf } from './branches/records.ts';
import type { Access } from './encrypted-store.ts';
import { withDeadlines } from './store.ts';

const TICK_MS = 1000;

/** A node reads the archive after so many ticks without a leader, which no election takes. */
const TICKS_FIRST = 10;
const TICKS_AGAIN = 60;

/** Looks for the successor of this node's cluster in the archive. */
export class TakeoverWatch {
  readonly #parts: Parts;
  readonly #access: Access;
  /** The note `writer` that is on the disk, and the index of the catalog at which it was read. */
  #saved: { readonly writer?: string | undefined; readonly index: number } = { index: 0 };
  /** The calendar time at which this node last had a leader. */
  #ledAtMs = 0;

  constructor(parts: Parts, access: Access) {
    this.#parts = parts;
    this.#access = { ...access, store: withDeadlines(access.store, parts.clock) };
  }

  /** Checks while the cluster has no leader, and so no writer. Resolves when the node stops. */
  async run(catalog: ReplicatedDatabase): Promise<void> {
    const { scope, clock } = this.#parts;
    for (let ticks = 0; !scope.isStopped; await scope.sleep(TICK_MS)) {
      await this.#saveNote().catch(scope.tolerate(isOperational));
      ticks = catalog.leader() === null ? ticks + 1 : 0;
      if (ticks === 0) this.#ledAtMs = clock.calendar();
      if (ticks % TICKS_AGAIN === TICKS_FIRST) await this.check();
    }
  }

  /** Reads the archive once. An unreadable archive stops nobody. */
  async check(): Promise<void> {
    await this.#check().catch(this.#parts.scope.tolerate(isOperational));
  }

  /** Says whether the cluster goes on although it has a successor. If not, the node stops. */
  async outlives({ by, atMs }: Pick<Closing, 'by' | 'atMs'>): Promise<boolean> {
    const { node, table, scope } = this.#parts;
    if (!(await this.#mayYield())) return true;
    if (scope.isStopped) return false;
    const hasOutlived = this.#hasOutlived(atMs);
    if (hasOutlived) await table.change(noted({ writer: '' }), STEP_MS);
    else node.host.identity.succession.yieldTo(by, atMs);
    return hasOutlived;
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
    const { cluster } = this.#parts.node.host;
    if (cluster === null || !(await this.#mayYield())) return;
    const successor = successorOf((await Archive.open(this.#access)).branches, cluster);
    if (successor !== null) await this.outlives(successor);
  }

  async #mayYield(): Promise<boolean> {
    const { node, table } = this.#parts;
    const notes = await readNotes(table);
    // While the nodes get a new URL one at a time, this one may still have the former.
    return notes.writer === node.host.cluster && keysIn(notes)?.place === this.#access.store.place;
  }

  /** Whether the cluster has had a leader since `atMs`, and has a process from before. */
  #hasOutlived(atMs: number): boolean {
    const { node } = this.#parts;
    if (!node.isLeader && this.#ledAtMs < atMs) return false;
    const hellos = [node.host.identity.hello, ...node.opened.transport.connected()];
    return hellos.some(({ process }) => process !== undefined && process.startedAtMs < atMs);
  }
}
