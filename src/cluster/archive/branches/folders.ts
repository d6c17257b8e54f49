/**
 * Where the branches of an archive lie. The objects of the branch ID are in `branch/ID/`, and the
 * object `branches/ID` announces it, because a bucket cannot list folders cheaply.
 */

import { encodeText } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../../base/pure/prng.ts';
import { parseEndpoint } from '../../objects/s3-service.ts';
import { type Access, EncryptedStore } from '../encrypted-store.ts';
import type { ArchiveStore } from '../store.ts';
import { type BranchId, ROOT } from './records.ts';

/** The parameter of a URL that chooses a branch. */
export const BRANCH_PARAMETER = 'branch';

const ID_DIGITS = 12;
const ID = /^[\da-f]{12}$/;
const SIGNS = 'branches';

/** Returns the id of a new branch. */
export function drawBranchId(random: Random): BranchId {
  return hexadecimal(random, ID_DIGITS);
}

/** Whether a text can name a branch other than the root. */
export function isFolderId(text: string): boolean {
  return ID.test(text);
}

/** Returns the store of one branch. Its `place` stays that of the whole archive. */
export function storeOfBranch(store: ArchiveStore, id: BranchId): ArchiveStore {
  if (id === ROOT) return store;
  const prefix = folderOfBranch(id);
  const within = (name: string): string => name.slice(prefix.length);
  return {
    place: store.place,
    has: (name) => store.has(prefix + name),
    get: (name, range, onProgress) => store.get(prefix + name, range, onProgress),
    put: (name, content) => store.put(prefix + name, content),
    create: (name, bytes) => store.create(prefix + name, bytes),
    remove: (name) => store.remove(prefix + name),
    async *list(folder, after = '', onSize) {
      const start = after === '' ? '' : prefix + after;
      const onOwnSize = onSize && ((name: string, bytes: number) => onSize(within(name), bytes));
      for await (const names of store.list(prefix + folder, start, onOwnSize))
        yield names.filter((name) => name.startsWith(prefix)).map(within);
    },
  };
}

/** Returns the access to one branch. */
export function accessToBranch({ store, keys }: Access, id: BranchId): Access {
  return { store: storeOfBranch(store, id), keys };
}

/** Returns what precedes the names of a branch's objects. */
export function folderOfBranch(id: BranchId): string {
  return id === ROOT ? '' : `branch/${id}/`;
}

/** Returns the announced branches, without the root. @throws {QuorliteError} `disk` */
export async function listBranches(store: ArchiveStore): Promise<BranchId[]> {
  const ids: BranchId[] = [];
  for await (const names of new EncryptedStore(store, null).list(SIGNS))
    ids.push(...names.map((name) => name.slice(SIGNS.length + 1)).filter(isFolderId));
  return ids.sort();
}

/** Returns the name of the object that announces a branch. */
export function signOf(id: BranchId): string {
  return `${SIGNS}/${id}`;
}

/** Announces a branch, before its first object. @throws {QuorliteError} `disk` */
export async function announceBranch(store: ArchiveStore, id: BranchId): Promise<void> {
  const text = `The folder ${folderOfBranch(id)} is a branch of this quorlite archive\n`;
  await new EncryptedStore(store, null).put(signOf(id), encodeText(text));
}

/** Returns the branch that a URL chooses, or null. @throws {QuorliteError} `configuration` */
export function branchIn(url: string | undefined): BranchId | null {
  const id = URL.parse(url ?? '')?.searchParams.get(BRANCH_PARAMETER) ?? null;
  if (id === null || id === ROOT || isFolderId(id)) return id;
  const text = `Cannot use the URL of the archive: ${JSON.stringify(id.slice(0, 40))} is no branch`;
  throw new QuorliteError('configuration', `${text}. "quorlite archive list" shows their ids`);
}

/** Returns the URL that chooses a branch, or with null none. It is for texts, and has no secret. */
export function urlOfBranch({ url, store }: Access, id: BranchId | null): string {
  const [path = '', ...query] = (url ?? store.place).split('?');
  const isOther = (pair: string): boolean =>
    pair !== '' && !pair.startsWith(`${BRANCH_PARAMETER}=`);
  const pairs = query.join('?').split('&').filter(isOther).map(withoutSecrets);
  if (id !== null) pairs.push(`${BRANCH_PARAMETER}=${id}`);
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`;
}

/** Requests use only the origin and the path of an endpoint. */
function withoutSecrets(pair: string): string {
  const endpoint = parseEndpoint(new URLSearchParams(pair).get('endpoint') ?? '');
  if (endpoint === null) return pair;
  const { username, password, search, origin, pathname } = endpoint;
  return username + password + search === '' ? pair : `endpoint=${origin}${pathname}`;
}
