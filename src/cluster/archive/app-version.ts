import type { Change } from '../catalog/ask.ts';
import { TENURE_TABLES } from '../catalog/tenures.ts';
import type { Manifest } from './manifest.ts';

/**
 * Returns the changes after which no older version of the application starts than the one that the
 * archive has. There are none if the archive has never had a version.
 */
export function takeAppVersion({ appVersion }: Pick<Manifest, 'appVersion'>): Change[] {
  if (appVersion === undefined) return [];
  return [...TENURE_TABLES, ['UPDATE application_orders SET version = ?', appVersion]];
}
