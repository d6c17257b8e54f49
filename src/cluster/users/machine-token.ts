/**
 * The login of an installed machine. Whoever reads its cluster secret can also read its data and
 * its node's key, so a proof of the secret gives all permissions. A token has a proof of each
 * secret, and therefore works on all nodes while the secret is changed.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';

import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';

const PREFIX = 'machine1';
const FORM = new RegExp(String.raw`^${PREFIX}(?:_[\da-f]{64})+$`);

/** Returns the token. It does not reveal the secrets. */
export function machineTokenOf({ current }: ClusterSecrets): string {
  return [PREFIX, ...current.map(proofOf)].join('_');
}

/** Whether `token` proves one of the secrets. */
export function provesSecret(token: string, secrets: ClusterSecrets): boolean {
  if (!FORM.test(token)) return false;
  const own = secrets.current.map((secret) => Buffer.from(proofOf(secret)));
  const given = token.split('_').slice(1);
  return given.some((proof) => own.some((one) => timingSafeEqual(one, Buffer.from(proof))));
}

function proofOf(secret: string): string {
  return createHmac('sha256', secret).update('quorlite machine login 1').digest('hex');
}
