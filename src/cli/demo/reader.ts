import { below, type Random } from '../../base/pure/prng.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import { readRows } from '../ask.ts';
import type { Ledger } from './ledger.ts';
import { missingStatement, MONEY, MONEY_TOTAL, TOTAL } from './schema.ts';

/** How many of each writer's most recent acknowledged writes a read checks for. */
const CHECKED_WRITES = 10;
const TIMEOUT_MS = 2000;
/** Pause between reads, so that nodes that are restarting get enough CPU time. */
const PAUSE_MS = 20;

/** The results of all readers. */
export interface Reads {
  done: number;
  /** One message per consistency violation. */
  readonly violations: string[];
}

/** Settings for `runReader`. */
export interface ReaderSettings {
  readonly urls: readonly string[];
  readonly ledger: Ledger;
  readonly reads: Reads;
  readonly random: Random;
  readonly signal: AbortSignal;
}

/**
 * Sends linearizable reads to random nodes until aborted. Each read must see every write that was
 * acknowledged before the read began, and every write that this reader has already seen.
 */
export async function runReader(settings: ReaderSettings): Promise<void> {
  const { urls, ledger, reads, random, signal } = settings;
  let seen = 0;
  while (!signal.aborted) {
    const url = urls[below(random, urls.length)] ?? '';
    const expected = ledger.recentlyAcknowledged(CHECKED_WRITES);
    const atLeast = Math.max(seen, ledger.count('acknowledged'));
    try {
      const statements = [TOTAL, MONEY, missingStatement(expected)];
      const results = await readRows({ url, timeoutMs: TIMEOUT_MS }, 'linearizable', statements);
      const [total = NaN, money = NaN, missing = NaN] = results.map((rows) => rows[0]?.[0]);
      reads.done++;
      seen = Math.max(seen, total);
      check(reads, total >= atLeast, `${url} saw ${total} writes, expected at least ${atLeast}`);
      check(reads, money === MONEY_TOTAL, `${url} saw a wrong total balance of ${money}`);
      check(reads, missing === 0, `${url} did not see ${missing} acknowledged writes`);
    } catch {
      // A read may fail while the node is down or has no leader. Only wrong results are violations.
    }
    await sleep(SYSTEM_CLOCK, PAUSE_MS, signal);
  }
}

function check(reads: Reads, holds: boolean, violation: string): void {
  if (!holds) reads.violations.push(violation);
}
