import type { ClusterId } from '../../../base/pure/ids.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Config, Member } from '../../raft/config.ts';
import type { Measures } from '../../replica/measures.ts';
import type { Contacts } from '../membership/contacts.ts';
import type { Roster } from '../membership/roster.ts';
import type { NodeHostOptions, NodePorts } from '../node-ports.ts';

/** What `NodeIdentity` needs of its node. */
export interface IdentityParts {
  readonly options: NodeHostOptions;
  readonly ports: NodePorts;
  readonly scope: Scope;
  readonly contacts: Contacts;
  readonly roster: () => Roster;
  readonly host: {
    readonly self: Member;
    readonly cluster: ClusterId | null;
    readonly config: Config;
    readonly leastFormat: number;
    readonly measures: Measures;
    fail(error: Error): void;
  };
  readonly hasLeader: () => boolean;
  readonly onHelloChanged: () => void;
  readonly onRemoved: () => void;
}
