import { readRows } from '../ask.ts';
import { SLOW_CLUSTER_MS } from '../local-cluster.ts';
import type { Audit, FoundWrite, Ledger } from './ledger.ts';
import { MONEY, MONEY_TOTAL, pageStatement, TOTAL } from './schema.ts';

const PAGE_ROWS = 10_000;

/** The result of checking the database at the end of the demo against the clients' writes. */
export interface FinalCheck {
  readonly audit: Audit;
  /**
   * One message for each failed check. The checks cover the stored count of writes and the total
   * balance of the demo's bank accounts.
   */
  readonly violations: readonly string[];
}

/**
 * Reads all stored writes from one node with linearizable reads, and compares them with the
 * outcomes recorded in `ledger`. All writers must have stopped.
 */
export async function checkAtRest(
  url: string,
  ledger: Ledger,
  writers: number,
): Promise<FinalCheck> {
  const found: FoundWrite[] = [];
  for (let writer = 0; writer < writers; writer++) {
    for await (const write of writesOf(url, writer)) found.push(write);
  }
  const rows = found.reduce((sum, { copies }) => sum + copies, 0);
  const target = { url, timeoutMs: SLOW_CLUSTER_MS };
  const results = await readRows(target, 'linearizable', [TOTAL, MONEY]);
  const [total = NaN, money = NaN] = results.map((result) => result[0]?.[0]);
  const violations: string[] = [];
  if (total !== rows)
    violations.push(`the write counter in the database is ${total}, but ${rows} writes are stored`);
  if (money !== MONEY_TOTAL)
    violations.push(`the account balances add up to ${money}, but should add up to ${MONEY_TOTAL}`);
  return { audit: ledger.audit(found), violations };
}

async function* writesOf(url: string, writer: number): AsyncGenerator<FoundWrite> {
  const target = { url, timeoutMs: SLOW_CLUSTER_MS };
  for (let from = 0, more = true; more;) {
    const statement = pageStatement({ writer, sequence: from }, PAGE_ROWS);
    const [rows = []] = await readRows(target, 'linearizable', [statement]);
    for (const [sequence = NaN, copies = NaN] of rows) yield { writer, sequence, copies };
    from = (rows.at(-1)?.[0] ?? 0) + 1;
    more = rows.length === PAGE_ROWS;
  }
}
