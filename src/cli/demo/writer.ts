import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { Ledger, Outcome } from './ledger.ts';
import type { Outages } from './outages.ts';
import { writeStatements } from './schema.ts';

/** Pause between writes, so that nodes that are restarting get enough CPU time. */
const PAUSE_MS = 5;

/** Runs the statements as one transaction and returns its outcome. */
export type Write = (statements: readonly string[]) => Promise<Outcome>;

/** Settings for `runWriter`. */
export interface WriterSettings {
  /** The writer's number, counted from 0. */
  readonly writer: number;
  readonly write: Write;
  readonly ledger: Ledger;
  readonly outages: Outages;
  readonly signal: AbortSignal;
}

/**
 * Sends writes with unique ids, one at a time, until aborted, and records each outcome. A write
 * with an unknown outcome is not retried; the final audit shows whether it was applied.
 */
export async function runWriter(settings: WriterSettings): Promise<void> {
  const { writer, write, ledger, outages, signal } = settings;
  while (!signal.aborted) {
    const id = ledger.begin(writer);
    const sentMs = performance.now();
    const outcome = await write(writeStatements(id));
    ledger.settle(id, outcome);
    if (outcome === 'acknowledged') {
      outages.onAcknowledged({ sentMs, answeredMs: performance.now() });
    }
    await sleep(SYSTEM_CLOCK, PAUSE_MS, signal);
  }
}
