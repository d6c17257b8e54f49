import { QuorliteError } from '../base/errors.ts';
import type { DatabaseMachine } from '../machine/machine.ts';
import type { Replica } from '../replica/replica.ts';
import type { NodeView } from './request.ts';

/** The state machine operations that a replicated database uses. */
export type DatabaseEngine = Pick<
  DatabaseMachine,
  | 'execute'
  | 'query'
  | 'keep'
  | 'closedBy'
  | 'setClosedBy'
  | 'digestAt'
  | 'holdNext'
  | 'contentHash'
  | 'backup'
  | 'snapshot'
  | 'onlyReads'
> & {
  /** The change history; null on a witness. */
  readonly changes: DatabaseMachine['changes'] | null;
};

/** The engine of a witness. It rejects every operation that needs data. */
export const NO_DATA: DatabaseEngine = {
  closedBy: 0,
  changes: null,
  // Without a schema, treat everything as a write and let the leader decide.
  onlyReads: () => false,
  digestAt: () => null,
  contentHash: (_index, settle) => {
    settle.reject(noData(null));
  },
  snapshot: (_path, done) => {
    done({ ok: false, reason: noData(null).message });
  },
  execute: refuse,
  query: refuse,
  keep: refuse,
  setClosedBy: refuse,
  holdNext: refuse,
  backup: refuse,
};

/** Returns the error for a request that needs data on a witness. It names the leader if known. */
export function noData(leader: NodeView | null): QuorliteError {
  const address = leader?.clientAddress ?? '';
  const other = address === '' ? 'another node' : `${leader?.id ?? ''} (${address})`;
  const text = `Cannot serve the request: this node is a witness and has no data. Ask ${other}`;
  return new QuorliteError('no-data', text);
}

/** Returns the error for a request that only chain members can serve. It lists the members. */
export function outsideChain({ core }: Replica): QuorliteError {
  const text = 'Cannot serve the request: this node is not a member of the chain. Ask one of';
  return new QuorliteError('no-data', `${text} ${core.config.voters.join(', ')}`);
}

function refuse(): never {
  throw noData(null);
}
