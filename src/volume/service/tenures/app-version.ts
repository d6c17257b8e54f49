import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import type { Parts } from '../../../cluster/control/parts.ts';

/** Returns the version of the application that a volume requires, as far as this node knows. */
export function appVersionOf({ agent }: Parts, volume: string): string | null {
  return agent.named.get(metadataDatabaseOf(volume))?.record.settings.attached?.appVersion ?? null;
}
