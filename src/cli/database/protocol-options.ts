import type { ChainPolicy, Protocol } from '../../base/pure/chain-policy.ts';
import { COPIES } from '../../sqlite/request/database-settings.ts';
import { optional, type OptionTable } from '../options/table.ts';
import { count, oneOf, textList, type ValueType } from '../options/value.ts';

/** Replication options of a database. An option that was not given is null. */
export interface ProtocolOptions {
  readonly copies: number | null;
  readonly protocol: Protocol | null;
  readonly chainOrder: readonly string[] | null;
  readonly chainLength: number | null;
  readonly chainZones: readonly string[] | null;
  readonly chainZoneCount: number | null;
  readonly chainMinimum: number | null;
  readonly chainRestartEpoch: number | null;
}

const copyWords = oneOf(COPIES.map(String));

/** The values of `--copies`. */
export const copyCount: ValueType<number> = {
  ...copyWords,
  parse: (value) => Number(copyWords.parse(value)),
};

const number = count({ min: 0, max: 255 });

/** Replication options shared by `database create` and `database set`. */
export const protocolOptions: OptionTable<ProtocolOptions> = {
  copies: optional(copyCount, { about: 'number of nodes that keep the database; 0 means all' }),
  protocol: optional(oneOf(['raft', 'chain']), {
    about: 'replication protocol; with "chain", every member can serve strong reads',
  }),
  chainOrder: optional(textList('node'), {
    about: 'nodes of the replication chain, in order; if empty, the cluster chooses them',
  }),
  chainLength: optional(number, {
    about: 'number of nodes in the replication chain (per zone, if zones are used); 0 means all',
  }),
  chainZones: optional(textList('zone'), {
    about: 'zones of the replication chain, in order; eu:2 means two nodes in zone eu',
  }),
  chainZoneCount: optional(number, {
    about: 'number of zones that the replication chain spans, if --chain-zones is not set',
  }),
  chainMinimum: optional(number, {
    about:
      'minimum number of nodes that the replication chain needs to accept writes. ' +
      '0 selects the default, which is 2 unless the chain is meant to have only one node',
  }),
  chainRestartEpoch: optional(count({ min: 0, max: 2 ** 31 }), {
    about:
      'restart a replication chain that lost all its members. Restarting may lose writes. ' +
      "The value must be the chain's current epoch (configuration number)",
  }),
};

/** Builds database settings from the command-line options, omitting options that are not set. */
export function protocolSettings(given: ProtocolOptions): {
  readonly copies?: number;
  readonly protocol?: Protocol;
  readonly chain?: Partial<ChainPolicy>;
} {
  const policy = Object.entries({
    order: given.chainOrder,
    length: given.chainLength,
    zones: given.chainZones,
    zoneCount: given.chainZoneCount,
    minimum: given.chainMinimum,
    restartEpoch: given.chainRestartEpoch,
  }).filter(([, value]) => value !== null);
  return {
    ...(given.copies === null ? {} : { copies: given.copies }),
    ...(given.protocol === null ? {} : { protocol: given.protocol }),
    ...(policy.length === 0 ? {} : { chain: Object.fromEntries(policy) }),
  };
}
