import type { ChainPolicy, Protocol } from '../../base/chain-policy.ts';
import { optional, type OptionTable } from '../options/table.ts';
import { count, oneOf, textList } from '../options/value.ts';

/** How a database is replicated; null: not given. */
export interface ProtocolOptions {
  readonly protocol: Protocol | null;
  readonly chainOrder: readonly string[] | null;
  readonly chainLength: number | null;
  readonly chainZones: readonly string[] | null;
  readonly chainZoneCount: number | null;
  readonly chainMinimum: number | null;
  readonly chainRestartEpoch: number | null;
}

const number = count({ min: 0, max: 255 });

/** For `database create` and `database set`. */
export const protocolOptions: OptionTable<ProtocolOptions> = {
  protocol: optional(oneOf(['raft', 'chain']), {
    about: 'how it is replicated; on a chain, every member answers strong reads by itself',
  }),
  chainOrder: optional(textList('node'), {
    about: 'exactly these nodes, from head to tail; empty: the cluster chooses',
  }),
  chainLength: optional(number, { about: 'nodes in the chain, or in each of its zones; 0: all' }),
  chainZones: optional(textList('zone'), {
    about: 'zones from head to tail; eu:2 takes two nodes from eu',
  }),
  chainZoneCount: optional(number, { about: 'number of zones, if the cluster chooses them' }),
  chainMinimum: optional(number, { about: 'members that a write needs; 0: two if possible' }),
  chainRestartEpoch: optional(count({ min: 0, max: 2 ** 31 }), {
    about: 'restart a chain that lost all its members in this epoch; writes may be lost',
  }),
};

/** The settings that were given. */
export function protocolSettings(given: ProtocolOptions): {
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
    ...(given.protocol === null ? {} : { protocol: given.protocol }),
    ...(policy.length === 0 ? {} : { chain: Object.fromEntries(policy) }),
  };
}
