import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import { awaitFormat } from '../../../cluster/control/await-format.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { FORMAT_OF } from '../../../database/state/entry.ts';

/** Returns the version of the application that a volume requires, as far as this node knows. */
export function appVersionOf({ agent }: Parts, volume: string): string | null {
  return agent.named.get(metadataDatabaseOf(volume))?.record.settings.attached?.appVersion ?? null;
}

/** @throws {QuorliteError} `membership` while a member would ignore the version of a volume */
export function checkVersionFormat(parts: Parts): Promise<void> {
  const attempt = "guard the application's version";
  return awaitFormat(parts, { format: FORMAT_OF.volumeVersions, attempt, code: 'membership' });
}
