/** The promise that a restore never gives a tenant the rows of another database. */

import type { Mark, Model } from './model.ts';

/** The names on which a user has rights, in the plans with tenants. */
export const TENANT_NAMES: readonly string[] = ['prod', 'staging', 'old'];

/** Says whose rows a restore of `name` to a mark would give to its newest database. */
export function sourceOf(model: Model, name: string, mark: Mark): 'own' | 'other' | 'unknown' {
  if (mark.mayBeLost) return 'unknown';
  const then = mark.contents.get(name)?.identity;
  const now = (model.contents.get(name) ?? model.dropped.get(name))?.identity;
  if (then === undefined) return 'own';
  if (now === undefined || now.isVague) return 'unknown';
  if (now === then) return 'own';
  return then.isVague && now.bornMs <= mark.atMs ? 'unknown' : 'other';
}
