import type { Disk } from '../../base/disk/disk.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { WaitingCaller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { decodeOutcome, type ScriptOutcome, workOfPart } from '../../sqlite/request/script-part.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import type { Database } from '../requests/database.ts';
import { Session } from '../session/session.ts';

const PART_BYTES = 1_048_576;

/** Yields the bytes of a file. Each part overwrites the previous one. */
export function* partsOf(disk: Disk, path: string): Generator<Uint8Array> {
  const file = disk.open(path, 'existing');
  try {
    const size = file.size();
    const buffer = new Uint8Array(Math.min(PART_BYTES, size));
    for (let at = 0; at < size; at += PART_BYTES) {
      const part = buffer.subarray(0, size - at);
      file.read(part, at);
      yield part;
    }
  } finally {
    file.close();
  }
}

/** Options of `runOnLeader`. */
export interface ScriptOptions {
  readonly convertsFts: boolean;
  /** The time limit of each part. */
  readonly timeoutMs: number;
  readonly caller: WaitingCaller;
  /** The client's session, if the script shares its temporary objects. */
  readonly state?: SessionState | undefined;
}

/** How a script has ended, and the next state of the session in which it ran. */
export interface ScriptEnd {
  readonly outcome: ScriptOutcome;
  readonly state?: SessionState | undefined;
}

/** Runs a script as one transaction of `database`. Other writes wait for it. */
export async function runOnLeader(
  database: Database,
  parts: Iterable<Uint8Array>,
  { convertsFts, timeoutMs, caller, state }: ScriptOptions,
): Promise<ScriptEnd> {
  const session = new Session({ state, abandon: (token) => database.abandon(token) });
  const send = async (bytes: Uint8Array, isLast: boolean): Promise<ScriptOutcome | null> => {
    if (caller.isGone) throw new QuorliteError('moved', 'the client cancelled the request');
    const part = workOfPart({ bytes, isLast, convertsFts }, session.transaction === null);
    const work = state === undefined ? part : { ...part, session: state };
    const common = { work, timeoutMs, caller, forward: true, mayStayOpen: true };
    const { statements } = work;
    const reply = await session.ask({
      statements,
      mayStayOpen: true,
      send: ({ transaction }) =>
        database.execute(transaction === null ? common : { ...common, transaction }),
    });
    return decodeOutcome(reply.body);
  };
  try {
    for (const part of parts) {
      const failure = await send(part, false);
      if (failure !== null) return { outcome: failure, state: session.state };
    }
    const begun = session.transaction === null ? await send(NO_BYTES, false) : null;
    const outcome = begun ?? (await send(NO_BYTES, true)) ?? { error: 'the script did not end' };
    const isIgnored = !('error' in outcome) && outcome.isInSession !== true;
    return { outcome, state: isIgnored ? undefined : session.state };
  } finally {
    session.rollBack();
  }
}
