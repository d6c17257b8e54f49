// What the options of `quorlite run` say about the application, whichever machine runs it.

import { healthAddressOf } from '../../application/launch/health-probe.ts';
import type { SharedOptions } from '../../base/pure/application-report.ts';
import type { UnixAccount } from '../../process/account.ts';
import { parseTarget, type TargetAddress } from '../../process/target-address.ts';
import type { GivenVolume } from '../../volume/mount/volume-options.ts';
import type { RunOptions } from './options.ts';

/** Returns the options that all nodes should have. Paths and listening addresses may differ. */
export function sharedOptionsOf(
  options: RunOptions,
  volumes: readonly GivenVolume[],
  account: UnixAccount | null,
): SharedOptions {
  const excluded = volumes.flatMap((one) =>
    one.excluded.map((pattern) => `${one.name}/${pattern}`),
  );
  return {
    '--volume': listOf(volumes.map(({ name }) => name)),
    '--exclude': listOf(volumes.length > 0 ? excluded : options.exclude),
    '--active': options.active,
    // A volume stores its owners as numbers.
    ...(volumes.length > 0 && {
      '--run-as': account === null ? 'none' : `the ids ${account.uid}:${account.gid}`,
    }),
    '--hostname': options.hostname ?? 'none',
    '--stop-signal': options.stopSignal ?? 'SIGTERM',
    '--health': options.health === null ? 'none' : 'a check',
    '--proxy': listOf(options.proxy.map(({ target }) => `the target ${target}`)),
    '--proxy-protocol': String(options.proxyProtocol),
    '--proxy-no-hold': String(options.proxyNoHold),
    '--gate': String(options.gate),
  };
}

/** Returns the addresses at which the node expects the application. */
export function targetsOf({ health, proxy }: RunOptions): TargetAddress[] {
  const targets = proxy.map(({ target }) => parseTarget(target));
  return health === null ? targets : [...targets, healthAddressOf(new URL(health))];
}

/** Returns the paths of the Unix sockets among those. */
export function socketPathsOf(options: RunOptions): string[] {
  return targetsOf(options).flatMap((target) => ('path' in target ? [target.path] : []));
}

function listOf(values: readonly string[]): string {
  return [...new Set(values)].sort().join(', ') || 'none';
}
