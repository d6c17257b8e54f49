import type { Failure, Report } from './run.ts';
import type { TraceEvent } from './trace.ts';

/** The legend for the event codes in a trace. */
export const LEGEND = `time in virtual ms, node, then:
  F  follows   P  pre-candidate   C  candidate   L  leads   N  learner (term, end of log, commit)
  <- received a message       cl a client's operation ended    cf configuration in force
  ++ connected  -- lost       !! refused by a peer             lg log message
  up process starts  xx dies  ko exits with an error  no did not start
  lo power lost: what was left of unsynced writes   re starts as recovering   bf a bit flipped
  in a snapshot was installed   dm a damaged page was found   vf all nodes were compared
  op an operator request ended    ** a fault was injected`;

/** One event as a line. */
export function lineOf({ at, node, sign, detail }: TraceEvent): string {
  const who = node < 0 ? '  ' : `n${node + 1}`;
  const text = typeof detail === 'string' ? detail : detail();
  return `${at.toFixed(2).padStart(10)} ${who} ${sign} ${text}`;
}

/** Formats a failure: the last events, the violated invariant, and the command to reproduce it. */
export function describeFailure(report: Report, failure: Failure, command: string): string {
  const { plan, hash } = report;
  return [
    ...failure.last.map(lineOf),
    '',
    LEGEND,
    '',
    `seed ${plan.seed} (trace ${hash}) breaks ${failure.invariant} at ${failure.at.toFixed(2)} ms:`,
    `  ${failure.message}`,
    `again: ${command}`,
  ].join('\n');
}
