import { decodeText, encodeText, fromHex, toHex } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { decodeConfig, encodeConfig } from '../raft/config-codec.ts';
import type { Config } from '../raft/config.ts';
import type { Position } from '../raft/entry.ts';

/** Format version of a snapshot's JSON metadata file. */
export const SNAPSHOT_VERSION = 1;

/** A snapshot's metadata, which a sender offers to the receiver before the transfer. */
export interface SnapshotOffer {
  /** SHA-256 of the file, as 64 hexadecimal digits. */
  readonly id: string;
  readonly group: GroupId;
  /** The last log entry included in the snapshot. */
  readonly position: Position;
  /** The cluster configuration as of the snapshot's last log entry. */
  readonly config: Config;
  readonly size: number;
}

/** A complete snapshot in the store. */
export interface Snapshot extends SnapshotOffer {
  readonly path: string;
}

const ID = /^[0-9a-f]{64}$/;

/** Returns the file name without extension: `<group>-<index>-<term>-<hash prefix>`. */
export function snapshotName(offer: SnapshotOffer): string {
  const { group, position, id } = offer;
  return `${group}-${position.index}-${position.term}-${id.slice(0, 16)}`;
}

/** Whether the snapshot metadata received from another node is well formed. */
export function isOffer({ id, size, group, position }: SnapshotOffer): boolean {
  const numbers = [size, group, position.index, position.term];
  return ID.test(id) && numbers.every((number) => Number.isSafeInteger(number) && number >= 0);
}

/** Encodes a snapshot's JSON metadata file. */
export function encodeSnapshot(offer: SnapshotOffer): Uint8Array {
  const { id, group, position, config, size } = offer;
  const json = { formatVersion: SNAPSHOT_VERSION, group, ...position, size, sha256: id };
  const text = JSON.stringify({ ...json, config: toHex(encodeConfig(config)) }, null, 2);
  return encodeText(`${text}\n`);
}

/**
 * Decodes a snapshot's JSON metadata file.
 *
 * @throws {QuorliteError} `corrupt`, `wrong-version`
 */
export function decodeSnapshot(bytes: Uint8Array, path: string): SnapshotOffer {
  let json: unknown;
  try {
    json = JSON.parse(decodeText(bytes));
  } catch (cause) {
    throw new QuorliteError('corrupt', `Cannot read ${path}: it is not JSON`, { cause });
  }
  const fields: { readonly [field: string]: unknown } =
    typeof json === 'object' && json !== null ? { ...json } : {};
  const { formatVersion, group, index, term, size, sha256 } = fields;
  const config =
    typeof fields['config'] === 'string' ? decodeConfig(fromHex(fields['config'])) : null;
  if (typeof formatVersion === 'number' && formatVersion > SNAPSHOT_VERSION) {
    throw new QuorliteError(
      'wrong-version',
      `Cannot read ${path}: it has format ${formatVersion}, ` +
        `but this release supports only format ${SNAPSHOT_VERSION}`,
    );
  }
  if (
    formatVersion !== SNAPSHOT_VERSION ||
    typeof group !== 'number' ||
    typeof index !== 'number' ||
    typeof term !== 'number' ||
    typeof size !== 'number' ||
    typeof sha256 !== 'string' ||
    config === null
  ) {
    throw new QuorliteError(
      'corrupt',
      `Cannot read ${path}: required fields are missing or invalid`,
    );
  }
  return { id: sha256, group, position: { index, term }, config, size };
}
