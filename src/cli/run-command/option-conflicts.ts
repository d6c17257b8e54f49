import { rowsSetIn, RUN_SETTING_ROWS } from '../../sqlite/request/volume-settings.ts';
import { conflictOfVersions } from './lifecycle-options.ts';
import type { RunOptions } from './options.ts';
import { refusal } from './supervised.ts';

/**
 * Checks that the options of `run` fit together. `doctor node` calls this too.
 *
 * @throws {QuorliteError} `configuration`
 */
export function checkOptionConflicts(options: RunOptions): void {
  if (options.role === 'witness') throw refusal('a witness has no data. Start it with serve');
  const conflict = conflictOfVersions(options);
  if (conflict !== null) throw refusal(conflict);
  if (options.volume.length === 0) {
    // The drivers have exclusions too.
    const given = rowsSetIn({ ...options, exclude: [] });
    const setting = RUN_SETTING_ROWS.find((row) => given.includes(row));
    if (setting !== undefined) throw refusal(`--${setting.flag} needs --volume`);
    if (options.hostname !== null) throw refusal('--hostname needs --volume');
    return;
  }
  if (options.gate && options.durability !== null)
    throw refusal('with --gate, no call waits, so --durability would not hold. Remove one');
  if (options.active === 'all')
    throw refusal('a volume has one active instance. Leave out --active all');
  if (options.file.length > 0)
    throw refusal(
      '--file is for the drivers, which are off with --volume. Leave it out: its database ' +
        'keeps its name',
    );
}
