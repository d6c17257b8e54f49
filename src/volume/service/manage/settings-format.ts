import { awaitFormat } from '../../../cluster/control/await-format.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import type { VolumeSettings } from './settings.ts';

/** The `RELEASE_FORMAT` that added a volume's version, caches and claim. */
const SETTINGS_FORMAT = 7;

/**
 * Waits until no member can ignore `settings`. This node refuses the releases that would, but a
 * leader of 0.7 accepts them until the catalog has that format.
 *
 * @throws {QuorliteError} as `awaitFormat` does
 */
export async function awaitSettingsFormat(
  parts: Parts,
  settings: Partial<VolumeSettings>,
): Promise<void> {
  const { appVersion = null, cache = [], claim = null } = settings;
  if (appVersion === null && cache.length === 0 && claim === null) return;
  const attempt = 'give a volume a version, a cache or a claim';
  await awaitFormat(parts, { format: SETTINGS_FORMAT, attempt });
}
