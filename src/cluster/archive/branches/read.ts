/** Finds and reads the branches of an archive. One that cannot be read holds up no other. */

import { hasCode, QuorliteError } from '../../../base/pure/errors.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { type Access, EncryptedStore, NoArchive } from '../encrypted-store.ts';
import { findLastLogObject } from '../log-end.ts';
import { failingIfVanished } from '../present-store.ts';
import { Reader } from '../reader.ts';
import { checkNoRemains } from '../remains.ts';
import { mayBeDamagedKeys, openWithSpares } from '../spares.ts';
import { accessToBranch, folderOfBranch, listBranches, storeOfBranch } from './folders.ts';
import { readNotice } from './notice.ts';
import { type BranchFacts, type BranchId, closingOf, ROOT } from './records.ts';

/** A folder of an archive, which may have no log yet. */
export interface Branch extends BranchFacts {
  /** The branch, or why it cannot be read. */
  readonly reader: Reader | QuorliteError;
}

/** A branch whose keys and manifest could be read. */
export interface ReadableBranch extends Branch {
  readonly reader: Reader;
  readonly manifest: Reader['manifest'];
}

/** Returns a branch that the caller has read already, or null. */
export type KnownBranches = (id: BranchId) => Promise<Branch | null> | Branch | null;

/** Returns the root first. @throws {QuorliteError} `disk`, `wrong-version` */
export async function readBranches(
  access: Access,
  known: KnownBranches = () => null,
): Promise<Branch[]> {
  const read = async (id: BranchId): Promise<Branch> =>
    (await known(id)) ?? (await readBranch(access, id));
  const branches = [await read(ROOT)];
  for (const id of await listBranches(access.store)) branches.push(await read(id));
  const lost: Branch[] = [];
  // The loop also visits the branches that it adds.
  for (const branch of branches) {
    const notice = isBegun(branch) && (await readNotice(storeOfBranch(access.store, branch.id)));
    if (notice === false || notice === null || notice.branch === null) continue;
    const named = branches.find(({ id }) => id === notice.branch) ?? (await read(notice.branch));
    if (!branches.includes(named)) branches.push(named);
    if (!isBegun(named) && notice.number >= branch.newest) lost.push(named);
  }
  const isLost = (branch: Branch): boolean =>
    lost.includes(branch) && closingOf(branches, branch) === null;
  return branches.map((branch) => (isLost(branch) ? lostBranch(branch.id) : branch));
}

/** Reads one branch. @throws {QuorliteError} `disk`, `wrong-version` */
export async function readBranch(access: Access, id: BranchId): Promise<Branch> {
  const { store, keys } = accessToBranch(access, id);
  try {
    return branchOf(id, await openFolder({ store: failingIfVanished(store), keys }));
  } catch (error) {
    return await unreadableBranch(access, id, error);
  }
}

/** Returns the facts of a branch that has been read. */
export function branchOf(id: BranchId, reader: Reader): ReadableBranch {
  return { id, reader, manifest: reader.manifest, newest: reader.newest };
}

/** Describes a branch whose reading has failed, unless the store or the release is the cause. */
export async function unreadableBranch(
  { store }: Access,
  id: BranchId,
  error: unknown,
): Promise<Branch> {
  if (!(error instanceof QuorliteError)) throw error;
  if (!hasCode(error, 'corrupt') && !hasCode(error, 'configuration')) throw error;
  const plain = new EncryptedStore(storeOfBranch(store, id), null);
  const summarized = error instanceof NoArchive ? null : await plain.numbers('index');
  const newest = summarized === null ? 0 : await findLastLogObject(plain, summarized.at(-1) ?? 0);
  return { id, reader: error, manifest: null, newest };
}

/** Whether a branch has a log object, or the remains of one. An empty summary may precede that. */
export function isBegun({ newest, reader }: Branch): boolean {
  if (reader instanceof Reader) return reader.manifest.cluster !== null || reader.damage !== null;
  return newest > 0 || hasCode(reader, 'corrupt');
}

/** Whether the keys and the manifest of a branch could be read. */
export function isReadable(branch: Branch): branch is ReadableBranch {
  return branch.reader instanceof Reader;
}

/** Returns the reader of a branch. @throws {QuorliteError} why it cannot be read */
export function readerOf({ id, reader }: Branch): Reader {
  if (reader instanceof Reader) return reader;
  if (id === ROOT) throw reader;
  throw new QuorliteError(reader.code, `in ${folderOfBranch(id)}, ${reader.message}`, {
    cause: reader,
  });
}

async function openFolder(access: Access): Promise<Reader> {
  const plain = new EncryptedStore(access.store, null);
  const reader = await openNewest(access).catch(async (error: unknown) => {
    if (error instanceof NoArchive) await checkNoRemains(plain, 'keys');
    throw error;
  });
  if (reader.newest === 0) await checkNoRemains(plain, 'log');
  return reader;
}

/** Opens a folder, with its spares if those lead further. */
async function openNewest(access: Access): Promise<Reader> {
  const opening = EncryptedStore.open(access).then((store) => Reader.open(store));
  const reader = await opening.catch(nullIf(mayBeDamagedKeys));
  if (reader?.damage === null) return reader;
  const spared = (await openWithSpares(access))?.reader;
  if (spared === undefined) return await opening;
  return reader !== null && reader.manifest.number > spared.manifest.number ? reader : spared;
}

function lostBranch(id: BranchId): Branch {
  const reader = new QuorliteError('corrupt', 'the objects are missing');
  return { id, reader, manifest: null, newest: 0 };
}
