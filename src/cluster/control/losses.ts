/**
 * Keeps each loss of data until an operator dismisses it.
 *
 * - A loss is in the outbox of the node that has seen it, in the catalog, or in both.
 * - If that node fails just as the catalog gets the loss, the node sends it again. So a dismissed
 *   loss can come back, but no loss disappears.
 */

import { type LossStore, problemsOf } from '../../base/pure/problems/list.ts';
import { type Problem, problemKeyOf } from '../../base/pure/problems/problem.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Alarm } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { dismissedLoss, furtherLoss, lossesIn, storedLosses } from '../catalog/losses.ts';
import { LossOutbox } from './loss-outbox.ts';
import { type Parts, STEP_MS } from './parts.ts';

/** A loss that keeps happening changes the catalog only this often, because all nodes read that. */
const REPEAT_MS = 5000;

/** The losses of a cluster, as one member sees them. */
export class Losses implements LossStore {
  readonly #parts: Parts;
  readonly #outbox: LossOutbox;
  readonly #alarm: Alarm;
  readonly #turns = new Serial();
  #isSending = false;

  constructor(parts: Parts) {
    const { node, scope, logger } = parts;
    this.#parts = parts;
    this.#outbox = new LossOutbox(node.opened.disk, node.opened.storage.directory.path, scope);
    this.#alarm = scope.alarm(() => scope.spawn(this.#sendInBackground()));
    problemsOf(logger).keepLossesIn(this);
    this.#plan();
  }

  /** Those without an id have not reached the catalog yet. */
  get losses(): readonly Problem[] {
    const { agent, clock } = this.#parts;
    const stored = lossesIn(agent.catalog, clock.calendar());
    const keys = new Set(stored.map(problemKeyOf));
    return [...stored, ...this.#outbox.losses.filter((loss) => !keys.has(problemKeyOf(loss)))];
  }

  add(loss: Problem): void {
    this.#outbox.add({ ...loss, seenBy: this.#parts.node.id });
    this.#plan();
  }

  /** Resolves when the catalog has all losses that this node has seen so far. */
  send(timeoutMs: number): Promise<void> {
    const { table, agent, scope } = this.#parts;
    return this.#turns.run(async () => {
      const { losses } = this.#outbox;
      if (losses.length === 0) return;
      await table.change(storedLosses(losses), timeoutMs);
      await agent.catchUp(timeoutMs);
      scope.signal.throwIfAborted();
      this.#outbox.remove(losses);
    });
  }

  /** Deletes a loss for all nodes. Resolves with false if no loss has the id. */
  async dismiss(id: number, timeoutMs: number): Promise<boolean> {
    const { table, agent, logger } = this.#parts;
    await agent.catchUp(timeoutMs);
    // A repeat that still waits here would bring the loss back.
    await this.send(timeoutMs);
    const loss = agent.catalog.losses.find((one) => one.id === id);
    if (loss === undefined) return false;
    await table.change(dismissedLoss(id), timeoutMs);
    logger.info?.('A loss was dismissed', { problem: loss.kind, id, detail: loss.message });
    await agent.tryCatchUp(timeoutMs);
    return true;
  }

  /** Plans to send the waiting losses: at once if the catalog shows nothing for one of them. */
  #plan(): void {
    const { losses } = this.#outbox;
    if (this.#isSending || losses.length === 0) return;
    const keys = new Set(this.#parts.agent.catalog.losses.map(problemKeyOf));
    const isShown = (loss: Problem): boolean =>
      keys.has(problemKeyOf(loss)) || keys.has(problemKeyOf(furtherLoss(loss)));
    if (losses.every(isShown)) this.#alarm.set(REPEAT_MS);
    else this.#alarm.reset(0);
  }

  async #sendInBackground(): Promise<void> {
    this.#isSending = true;
    await this.#parts.scope.insist({ pauseMs: 500, pauseMsMax: REPEAT_MS }, isOperational, () => {
      this.#outbox.saveAgain();
      return this.send(STEP_MS);
    });
    this.#isSending = false;
    this.#plan();
  }
}
