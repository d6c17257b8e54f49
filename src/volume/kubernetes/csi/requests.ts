/** Checks the fields that several calls have. proto/kubernetes/csi.proto has the messages. */

import { CsiError } from './errors.ts';

/** The file in `proto`. */
export const CSI_PROTO = 'kubernetes/csi.proto';

/** How a caller wants to use a volume. */
export interface VolumeCapability {
  readonly mount: {
    readonly fs_type: string;
    readonly mount_flags: readonly string[];
    readonly volume_mount_group: string;
  } | null;
  /** A mode for several machines is a number, because our definition does not name it. */
  readonly access_mode: { readonly mode: string | number } | null;
}

/** How a target shows its volume. */
export interface TargetAccess {
  readonly isReadOnly: boolean;
  readonly mayExecute: boolean;
  /** ReadWriteOncePod. */
  readonly isExclusive: boolean;
  /** The pod's `fsGroup`. */
  readonly group: number | null;
}

/** CSI gives each call its own code for a feature that the volume lacks. */
type RefusalCode = 'INVALID_ARGUMENT' | 'FAILED_PRECONDITION';

/** Only the first two change anything. Every mount of a volume has the others. */
const MOUNT_OPTIONS = ['ro', 'noexec', 'rw', 'exec', 'nosuid', 'nodev', 'noatime', 'nodiratime'];

/** Kubernetes' own limit. */
const GROUP_MAX = 2 ** 31 - 1;

/** @throws {CsiError} if one of the fields is missing or empty */
export function checkRequired<T>(request: T, fields: readonly (keyof T & string)[]): void {
  for (const field of fields) {
    const value = request[field];
    if (value === null || value === '' || (Array.isArray(value) && value.length === 0))
      throw new CsiError('INVALID_ARGUMENT', `the request lacks ${field}`);
  }
}

/** Returns the error for a volume that does not exist. */
export function unknownVolume(id: string): CsiError {
  const name = JSON.stringify(id);
  return new CsiError('NOT_FOUND', `there is no volume ${name}. See: quorlite volume list`);
}

/** @throws {CsiError} for whatever a volume does not support, with the call's own `code` */
export function accessOf(
  { mount, access_mode: access }: VolumeCapability,
  code: RefusalCode,
): TargetAccess {
  const exceeded = (reason: string): CsiError => unsupported(reason, code);
  if (mount === null)
    throw exceeded('a volume is a folder, not a block device. Use volumeMode: Filesystem');
  if (access === null || !String(access.mode).startsWith('SINGLE_NODE_'))
    throw exceeded(
      'a volume is mounted on one machine at a time. Use ReadWriteOnce or ReadWriteOncePod',
    );
  if (mount.fs_type !== '')
    throw exceeded(
      `a volume has its own file system, not ${JSON.stringify(mount.fs_type)}. Remove fsType`,
    );
  const options = mount.mount_flags.flatMap((flag) => flag.split(','));
  const unknown = options.find((option) => !MOUNT_OPTIONS.includes(option));
  // The value of an option may be a secret.
  if (unknown !== undefined)
    throw exceeded(
      `the mount option ${JSON.stringify(unknown.replace(/=.*/s, ''))} is not supported. Remove ` +
        `it from the PersistentVolume. Supported: ${MOUNT_OPTIONS.join(', ')}`,
    );
  return {
    isReadOnly: options.includes('ro') || access.mode === 'SINGLE_NODE_READER_ONLY',
    mayExecute: !options.includes('noexec'),
    isExclusive: access.mode === 'SINGLE_NODE_SINGLE_WRITER',
    group: groupOf(mount.volume_mount_group),
  };
}

/** Returns the error for a feature that volumes lack. */
export function unsupported(reason: string, code: RefusalCode = 'INVALID_ARGUMENT'): CsiError {
  return new CsiError(code, `quorlite cannot provide this volume: ${reason}`);
}

function groupOf(text: string): number | null {
  if (text === '') return null;
  if (/^\d+$/.test(text) && Number(text) <= GROUP_MAX) return Number(text);
  throw unsupported(`fsGroup must be a number from 0 to ${GROUP_MAX}`);
}
