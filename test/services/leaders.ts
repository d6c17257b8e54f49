/**
 * A node logs the problem `no-leader` as an error after 5 s without a leader. A cut, a lost
 * majority or a start before the other nodes can last longer, so a trial with such faults accepts
 * that line. In return, the problem must end when the faults have ended.
 */

import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';

const POLL_MS = 1000;

/** Enough for several elections on a busy machine. */
const END_MS = 60_000;

/** The answer of `GET /problems`, or the output of `quorlite status --json`. */
export interface ListedProblems {
  readonly problems: readonly { readonly kind?: string }[];
}

/** Whether a line of a node's log reports the problem `no-leader`. */
export function isNoLeader(line: string): boolean {
  return line.includes('"problem":"no-leader"');
}

/** Waits until `list` no longer has the problem `no-leader`. @throws after a minute */
export async function awaitLeaders(list: () => Promise<ListedProblems>): Promise<void> {
  const hasEnded = async (): Promise<true | null> => {
    const { problems } = await list();
    const isLeaderless = problems.some(({ kind }) => kind === 'no-leader');
    return isLeaderless ? await delay(POLL_MS, null) : true;
  };
  await until('the end of the problem no-leader', hasEnded, END_MS);
}
