// What the options of `quorlite run` say about the application, whichever machine runs it.

import type { SharedOptions } from '../../base/pure/application-report.ts';
import type { UnixAccount } from '../../process/account.ts';
import {
  completeSettings,
  RUN_SETTING_ROWS,
  type RunSetting,
} from '../../sqlite/request/volume-settings.ts';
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
    ...sharedSettingsOf(options, volumes),
    // It includes the caches, because the value must stay equal to that of a node of release 0.7.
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

function sharedSettingsOf(options: RunOptions, volumes: readonly GivenVolume[]): SharedOptions {
  // The paths of mounts may differ between machines.
  const rows = RUN_SETTING_ROWS.filter(({ type }) => type.kind !== 'mount patterns');
  const textOf = ({ name, type }: RunSetting): string => {
    if (type.kind !== 'patterns') return type.toText(completeSettings(options)[name]);
    const patternsOf = (volume: GivenVolume): string[] =>
      [volume.settings[name]].flat().map((pattern) => `${volume.name}/${pattern}`);
    return listOf(volumes.flatMap(patternsOf));
  };
  return Object.fromEntries(rows.map((row) => [`--${row.flag}`, textOf(row)]));
}

function listOf(values: readonly string[]): string {
  return [...new Set(values)].sort().join(', ') || 'none';
}
