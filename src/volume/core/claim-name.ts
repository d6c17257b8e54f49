/** Commands know the volume of a PersistentVolumeClaim as `NAMESPACE/CLAIM` too. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { StoredClaim } from '../../sqlite/request/database-settings.ts';

/** A volume that a claim's name may mean. */
export interface ClaimCandidate {
  readonly volume: string;
  readonly claim?: StoredClaim | null | undefined;
}

/** A line names at most so many claims. */
const LISTED_MAX = 10;

/** Whether `name` means a claim. No volume has a slash in its own name. */
export function isClaimName(name: string): boolean {
  return /^[a-z\d-]{1,63}\/[a-z\d.-]{1,253}$/.test(name);
}

/** Returns `NAMESPACE/CLAIM`. */
export function claimName({ namespace, name }: StoredClaim): string {
  return `${namespace}/${name}`;
}

/** Returns the name of a claim for a list, which says if only its volume is left. */
export function claimLabel(claim: StoredClaim): string {
  return claim.state === 'released' ? `${claimName(claim)} (released)` : claimName(claim);
}

/**
 * Returns the volume of a claim, and any other name as it is. `noun` says what the candidates are.
 *
 * @throws {QuorliteError} `unknown-database` if none has the claim; `invalid-request` if several do
 */
export function volumeNamed(
  name: string,
  candidates: readonly ClaimCandidate[],
  noun = 'volume',
): string {
  if (!isClaimName(name)) return name;
  const claimed = candidates.flatMap(({ volume, claim }) => (claim ? { volume, claim } : []));
  const matches = claimed.filter(({ claim }) => claimName(claim) === name);
  const claims = new Map(matches.map(({ volume, claim }) => [volume, claim]));
  const [first] = claims.keys();
  if (first === undefined) {
    const known = claimList([...new Set(claimed.map(({ claim }) => claimName(claim)))].sort());
    throw new QuorliteError(
      'unknown-database',
      `Cannot find the claim ${name}: no ${noun} has it. ` +
        `The ${noun}s have these claims: ${known || 'none'}`,
    );
  }
  if (claims.size === 1) return first;
  const choices = [...claims].map(([volume, { createdAt }]) => `${volume} (claimed ${createdAt})`);
  throw new QuorliteError(
    'invalid-request',
    `Cannot choose among the ${noun}s of the claim ${name}. Name one: ${choices.join(', ')}`,
  );
}

/** Joins the first few names, and counts the others. */
export function claimList(names: readonly string[]): string {
  const more = names.length > LISTED_MAX ? `, and ${names.length - LISTED_MAX} more` : '';
  return names.slice(0, LISTED_MAX).join(', ') + more;
}
