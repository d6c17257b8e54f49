import type { Fault } from './faults.ts';

/** An error that some calls may give in place of the cause of a fault. */
interface Substitute {
  readonly calls: RegExp;
  readonly error: RegExp;
}

/** This call drops the node's message. */
const WITHOUT_MESSAGE: Substitute = {
  calls: /^pyrqlite: executemany$/,
  error: /TypeError\("unsupported operand type\(s\) for \+=: 'int' and 'NoneType'"\)/,
};

/** Under a short time limit, whoever waits for the answer can give up before it comes. */
const TIMEOUTS: readonly Substitute[] = [
  {
    calls: /\b(?:connect|toLibsql|QuorliteClient|shell):/,
    error: /127\.0\.0\.1:\d+ did not answer: the request timed out/,
  },
  { calls: /^connect: transaction$/, error: /the leader was lost or did not answer in time/ },
  { calls: /^gRPC:/, error: /^Error: (?:4 DEADLINE_EXCEEDED: |1 CANCELLED: Call cancelled$)/ },
  // The follower waits for the leader only a little longer than the limit.
  { calls: /./, error: /the leader \S+ did not answer \(\S+ did not answer in time\)/ },
  // The queue repeats a write until the limit.
  { calls: /^pyrqlite: queue$/, error: /unexpected http status: 408/ },
];

/** Whether `call` may report `fault` with `error`. */
export function isRightError(call: string, { cause, timeoutMs }: Fault, error: string): boolean {
  if (cause === undefined || cause.test(error)) return true;
  const substitutes = timeoutMs === undefined ? [WITHOUT_MESSAGE] : [WITHOUT_MESSAGE, ...TIMEOUTS];
  return substitutes.some((one) => one.calls.test(call) && one.error.test(error));
}
