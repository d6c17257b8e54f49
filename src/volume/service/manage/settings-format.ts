import { awaitFormat } from '../../../cluster/control/await-format.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { rowsSetIn } from '../../../sqlite/request/volume-settings.ts';
import type { VolumeSettings } from './settings.ts';

/** The `RELEASE_FORMAT` that added a volume's claim. */
const CLAIM_FORMAT = 7;

/**
 * Waits until no member can ignore `settings`. Once the catalog has a format, no node of an earlier
 * one is admitted. A default needs no wait, because earlier releases behave as it says.
 *
 * @throws {QuorliteError} as `awaitFormat` does
 */
export async function awaitSettingsFormat(
  parts: Parts,
  settings: Partial<VolumeSettings>,
): Promise<void> {
  for (const { flag, format } of rowsSetIn(settings))
    if (format !== undefined)
      await awaitFormat(parts, { format, attempt: `give a volume the setting "${flag}"` });
  if (settings.claim)
    await awaitFormat(parts, { format: CLAIM_FORMAT, attempt: 'give a volume a claim' });
}
