/** Ends what a client keeps open when its token expires. */

import type { Timer } from '../../base/pure/clock.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { Access } from '../../cluster/users/access.ts';

/** The time of the cluster may jump, so it is read again this often. */
const LOOK_MS = 15_000;

/** Shortens a wait, so that the check of the client's rights after it comes at their expiry. */
export function untilExpiry({ leftMs }: Access, waitMs: number): number {
  return Math.min(waitMs, Math.max(1, Math.ceil(leftMs?.() ?? Infinity)));
}

/** Calls `fire` once `access` has expired, unless the timer is cancelled before. */
export function whenExpired(access: Access, fire: () => void): Timer {
  const { leftMs = () => Infinity } = access;
  let timer: Timer | null = null;
  const wait = (): void => {
    timer = SYSTEM_CLOCK.after(untilExpiry(access, LOOK_MS), () => {
      if (leftMs() > 0) wait();
      else fire();
    });
    timer.unref?.();
  };
  if (leftMs() < Infinity) wait();
  return { cancel: () => timer?.cancel() };
}
