import type { ErrorText } from '../../../base/pure/error-table.ts';
import type { Role } from '../../../base/pure/role.ts';
import type { Joining } from './join.ts';
import type { ReapLimits } from './reaper.ts';

/**
 * Decides whether a new node may join. Calls `done` with null to allow it, or with an error text of
 * the form `code: message` to refuse it.
 */
export type JoinGuard = (joining: Joining, done: (refusal: ErrorText | null) => void) => void;

/** A node's role, and its settings for joining, admitting and removing members. */
export interface Participation {
  readonly role: Role;
  /** The node's failure domain, such as a rack or a region; empty if unknown. */
  readonly zone: string;
  /** Credentials for the join request, as `user:password`; null for none. */
  readonly joinAs: string | null;
  /** How long to keep trying to join; null for no limit. */
  readonly joinTimeoutMs: number | null;
  readonly mayJoin: JoinGuard;
  /** Whether every peer has proved that it has the cluster's secret or certificate. */
  readonly authenticatesPeers?: boolean;
  readonly reapAfterMs: ReapLimits;
}

/** The defaults: a voter that accepts all join requests and never removes unreachable nodes. */
export const PLAIN_PARTICIPATION: Participation = {
  role: 'voter',
  zone: '',
  joinAs: null,
  joinTimeoutMs: null,
  mayJoin: (_joining, done) => {
    done(null);
  },
  reapAfterMs: { voters: null, replicas: null },
};
