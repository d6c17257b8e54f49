import { Session } from 'node:inspector/promises';
import { setTimeout } from 'node:timers/promises';

/** Profiles this process for `ms` or until `signal` aborts, and returns `.cpuprofile` JSON. */
export async function takeCpuProfile(ms: number, signal: AbortSignal): Promise<string> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    await setTimeout(ms, undefined, { signal }).catch(() => {});
    const { profile } = await session.post('Profiler.stop');
    return JSON.stringify(profile);
  } finally {
    session.disconnect();
  }
}
