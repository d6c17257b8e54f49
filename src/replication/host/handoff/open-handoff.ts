import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import { configOf, type HostedGroups } from '../groups/hosted-group.ts';
import { CLUSTER_GROUP, type NodeHostOptions } from '../node-ports.ts';
import { Handoff, type HandoffParts } from './handoff.ts';

/** The handoff is opened before the node's groups, so it gets them by a call. */
export interface OpenHandoffParts extends Omit<HandoffParts, 'channel' | 'configOf'> {
  readonly role: NodeHostOptions['role'];
  readonly groups: () => HostedGroups['all'] | undefined;
}

/** Returns undefined unless the node is a witness. @throws {QuorliteError} `disk` */
export function openHandoff(parts: OpenHandoffParts): Handoff | undefined {
  if (parts.role !== 'witness') return undefined;
  return new Handoff({
    ...parts,
    channel: CLUSTER_GROUP,
    configOf: (group) => {
      const hosted = parts.groups()?.get(group);
      if (hosted === undefined) return EMPTY_CONFIG;
      return configOf(hosted) ?? EMPTY_CONFIG;
    },
  });
}
