import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

/** So many looks in a row must find nothing, because some states are reported only if they last. */
const CLEAN_LOOKS = 8;

const LOOKS_MAX = 24;
const PAUSE_MS = 4000;

/** Waits until `quorlite status` shows no problem any more. `sh` runs a command on a machine. */
export async function awaitNoProblems(sh: (command: string) => Promise<string>): Promise<void> {
  let latest: unknown[] = [];
  let clean = 0;
  for (let looks = 0; clean < CLEAN_LOOKS; looks++) {
    assert.ok(looks < LOOKS_MAX, `Problems remain: ${JSON.stringify(latest, null, 2)}`);
    await delay(PAUSE_MS);
    const status = await sh('quorlite status --json || true');
    const { problems } = JSON.parse(status) as { problems: unknown[] };
    if (problems.length > 0) latest = problems;
    clean = problems.length > 0 ? 0 : clean + 1;
  }
}
