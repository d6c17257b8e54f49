import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  ACL_TAG,
  decodeAcl,
  encodeAcl,
  type FileAccess,
  forAnotherGroup,
  modeWithoutAcls,
  withAcl,
} from './acl.ts';
import { carriedAccess } from './carried-access.ts';
import { ACCESS_ACL, DEFAULT_ACL, NO_XATTRS } from './xattrs.ts';

/** The digits are those of the owner, a user, the group, another group, mask and others. */
function aclOf(digits: string): Uint8Array {
  return encodeAcl(
    Object.values(ACL_TAG).map((tag, at) => ({ tag, rights: Number(digits[at]), id: 7 })),
  );
}

/** The same with more users than a volume keeps. */
function oversizedAclOf(digits: string): Uint8Array {
  const [owner, user, ...rest] = decodeAcl(aclOf(digits));
  assert.ok(owner !== undefined && user !== undefined);
  const users = Array.from({ length: 600 }, (_, id) => ({ ...user, id }));
  return encodeAcl([owner, ...users, ...rest]);
}

/** The access check of acl(5), for someone other than the owner, whom the entries `tags` match. */
function mayRead({ mode, xattrs }: FileAccess, tags: number): boolean {
  const acl = xattrs.get(ACCESS_ACL);
  if (acl === undefined) return (mode & (tags & ACL_TAG.ownGroup ? 0o40 : 0o4)) !== 0;
  const grants = (some: number) =>
    decodeAcl(acl).some(({ tag, rights }) => tag & some && rights & 4);
  if (tags === 0) return grants(ACL_TAG.other);
  return grants(ACL_TAG.mask) && grants(tags & ACL_TAG.user || tags);
}

test('a copy without its ACL, or with another group, admits nobody new', () => {
  for (let bits = 32; bits < 64; bits++) {
    const digits = bits.toString(2).replaceAll('1', '4');
    const extended = withAcl({ mode: 0, xattrs: NO_XATTRS }, aclOf(digits));
    for (const original of [extended, { ...extended, xattrs: NO_XATTRS }])
      for (let tags = 0; tags < ACL_TAG.mask; tags += 2) {
        if (mayRead(original, tags)) continue;
        assert.ok(!mayRead({ mode: modeWithoutAcls(original), xattrs: NO_XATTRS }, tags), digits);
        assert.ok(!mayRead(forAnotherGroup(original), tags), digits);
        assert.ok(!mayRead(forAnotherGroup(original), tags ^ ACL_TAG.ownGroup), digits);
      }
  }
});

test('carriedAccess() names what a volume cannot keep, and narrows the mode for a lost ACL', () => {
  const large = new Uint8Array(65_500);
  const cases = [
    [{ 'user.large': large, [ACCESS_ACL]: aclOf('775775') }, 0o775, ['user.large']],
    [{ 'btrfs.compression': Uint8Array.of(1) }, 0o775, ['btrfs.compression']],
    [{ 'system.nfs4_acl': Uint8Array.of(1) }, 0o700, ['system.nfs4_acl']],
    [{ [ACCESS_ACL]: oversizedAclOf('775775') }, 0o755, [ACCESS_ACL]],
    [{ [ACCESS_ACL]: oversizedAclOf('707775') }, 0o700, [ACCESS_ACL]],
    [{ [DEFAULT_ACL]: oversizedAclOf('777770') }, 0o770, [DEFAULT_ACL]],
  ] as const;
  for (const [given, mode, lost] of cases) {
    const xattrs = new Map(Object.entries(given));
    const carried = carriedAccess({ mode: 0o775, xattrs });
    for (const name of lost) xattrs.delete(name);
    assert.deepEqual(carried, { mode, xattrs, lost });
  }
});
