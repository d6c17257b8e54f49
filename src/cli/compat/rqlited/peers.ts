import { existsSync, renameSync } from 'node:fs';

import { makeDurableDirectory, syncName } from '../../../base/disk/durable.ts';
import { parseAddress } from '../../../base/pure/address.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { Address } from '../../../base/pure/ids.ts';
import { parseJsonFile } from '../../../base/pure/json-file.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { readSettingsFile } from '../../../base/system/settings-file.ts';
import { openSurvivor } from '../../../cluster/databases/survivor.ts';

/**
 * Processes rqlite's recovery file `raft/peers.json`, which lists the id and address of each node,
 * and renames it to `peers.info` so that it is used only once. Returns the listed addresses, or an
 * empty list if the file does not exist. If the file lists only this node, the node becomes a new
 * single-node cluster.
 *
 * @throws {QuorliteError} `configuration` if the file is invalid, or any error from `openSurvivor`
 */
export async function takePeers(
  data: string,
  { id, logger }: { readonly id: string | null; readonly logger: Logger },
): Promise<readonly Address[]> {
  const directory = `${data}/raft`;
  makeDurableDirectory(directory);
  const file = `${directory}/peers.json`;
  if (!existsSync(file)) return [];
  const peers = parse(file);
  const [first, second] = peers;
  if (first !== undefined && second === undefined) {
    const survivor = await openSurvivor(data, logger);
    try {
      if (survivor.id !== first.id || (id !== null && survivor.id !== id))
        throw wrong(file, `it lists only ${first.id}, but this node is ${survivor.id}`);
      await survivor.makeCluster();
    } finally {
      await survivor.close();
    }
  }
  renameSync(file, `${directory}/peers.info`);
  // If the file came back, the node would leave the cluster that has grown around it since.
  syncName(file);
  return peers.map(({ address }) => address);
}

function parse(file: string): readonly { readonly id: string; readonly address: Address }[] {
  let peers: unknown;
  try {
    peers = parseJsonFile(readSettingsFile(file));
  } catch (error) {
    throw wrong(file, messageOf(error));
  }
  const isPeer = (peer: unknown): peer is { readonly id: string; readonly address: Address } => {
    const { id, address } = (peer ?? {}) as Readonly<Record<string, unknown>>;
    return typeof id === 'string' && typeof address === 'string' && parseAddress(address) !== null;
  };
  if (Array.isArray(peers) && peers.length > 0 && peers.every(isPeer)) return peers;
  throw wrong(file, 'it must look like [{"id":"n1","address":"10.0.0.1:4002"}]');
}

function wrong(file: string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use ${file}: ${reason}`);
}
