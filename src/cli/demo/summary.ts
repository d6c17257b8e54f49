import type { Audit } from './ledger.ts';
import { type Failovers, medianAndMax } from './outages.ts';

/** The hash of a node's final content. `hash` is null if the node did not report one. */
export interface NodeHash {
  readonly id: string;
  readonly hash: string | null;
  /** Why the hash is missing. */
  readonly error: string | null;
}

/** The results of the demo. */
export interface Summary {
  /** Counts of lost and duplicated writes. Null if the final check could not run. */
  readonly audit: Audit | null;
  /** Why the demo did not finish, or null if it did. */
  readonly problem: string | null;
  readonly reads: number;
  /** One message per inconsistency found, such as account balances that do not add up. */
  readonly violations: readonly string[];
  readonly kills: number;
  readonly longestOutageMs: number;
  readonly failoversMs: Failovers;
  readonly hashes: readonly NodeHash[];
}

const VIOLATIONS_SHOWN = 5;

/** Whether all checks ran and passed. */
export function isSound(summary: Summary): boolean {
  const { audit, hashes } = summary;
  if (audit === null || summary.problem !== null || summary.violations.length > 0) return false;
  const kept = audit.lost === 0 && audit.duplicated === 0 && audit.unexpected === 0;
  const first = hashes[0]?.hash ?? null;
  return kept && first !== null && hashes.every(({ hash }) => hash === first);
}

/** Formats the summary as human-readable text. */
export function formatSummary(summary: Summary): string {
  const lines = [
    ...auditLines(summary.audit),
    line('reads', `${summary.reads} linearizable, ${summary.violations.length} wrong`),
    line('kills', String(summary.kills)),
    line('longest write outage', ms(summary.longestOutageMs)),
    ...Object.entries(summary.failoversMs)
      .map(([role, timesMs]) => line(`${role} killed`, failoverText(timesMs)))
      .toSorted(),
    ...summary.hashes.map(({ id, hash, error }) =>
      line(`content of ${id}`, hash ?? `unavailable: ${error ?? 'no answer'}`),
    ),
    ...summary.violations.slice(0, VIOLATIONS_SHOWN).map((text) => line('wrong', text)),
    ...(summary.problem === null ? [] : [line('not finished', summary.problem)]),
  ];
  const verdict = isSound(summary)
    ? 'No acknowledged write was lost or applied twice, and all nodes have the same data.'
    : 'THIS RUN IS NOT CLEAN.';
  return `\n${lines.join('\n')}\n\n${verdict}\n`;
}

function auditLines(audit: Audit | null): readonly string[] {
  if (audit === null) return [];
  return [
    line('acknowledged', String(audit.acknowledged)),
    line('outcome unknown', `${audit.unknown} (${audit.unknownFound} such writes were applied)`),
    line('refused', String(audit.refused)),
    line('lost', String(audit.lost)),
    line('duplicated', String(audit.duplicated)),
    line('unexpected', String(audit.unexpected)),
  ];
}

function failoverText(timesMs: readonly number[]): string {
  const times = medianAndMax(timesMs);
  if (times === null) return 'never needed';
  const { medianMs, maxMs } = times;
  return `${timesMs.length} time(s); write outage: median ${ms(medianMs)}, max ${ms(maxMs)}`;
}

function line(name: string, value: string): string {
  return `${name.padEnd(28)} ${value}`;
}

function ms(value: number): string {
  return `${Math.round(value)} ms`;
}
