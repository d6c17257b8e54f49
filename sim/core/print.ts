import type { Failure, Report } from './run.ts';
import type { TraceEvent } from './trace.ts';

/** The legend for the event codes in a trace. */
export const LEGEND = `Each line shows the virtual time in ms, the node, and an event code:
  F  follower   P  pre-candidate   C  candidate   L  leader   N  learner
  <- received a message       cl a client's operation ended    cf configuration changed
  ++ connected  -- disconnected   !! refused by a peer          lg log message
  up process started   xx crashed   ko exited with an error   no failed to start
  lo power loss (shows which unsynced writes survived)   re in recovery mode   bf disk corrupted
  in a snapshot was installed   dm a damaged page was found   vf all nodes were compared
  op an operator request ended    ** a fault was injected`;

/** Formats a trace event as one line of text. */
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
    `seed ${plan.seed} (trace ${hash}) fails ${failure.invariant} at ${failure.at.toFixed(2)} ms:`,
    `  ${failure.message}`,
    `To reproduce: ${command}`,
  ].join('\n');
}
