import { QuorliteError } from '../base/errors.ts';
import type { DatabaseMachine } from '../machine/machine.ts';
import type { Replica } from '../replica/replica.ts';
import type { NodeView } from './request.ts';

/** What a replicated database needs of the machine of its node. */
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
  /** Null: there are none. */
  readonly changes: DatabaseMachine['changes'] | null;
};

/** The engine of a witness: whatever needs data is refused. Others are asked before it. */
export const NO_DATA: DatabaseEngine = {
  closedBy: 0,
  changes: null,
  // The leader finds out.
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

/** The error of what a witness cannot do; it names the node to ask, if that is known. */
export function noData(leader: NodeView | null): QuorliteError {
  const address = leader?.clientAddress ?? '';
  const other = address === '' ? 'another node' : `${leader?.id ?? ''} (${address})`;
  const text = `Cannot do this here: this node is a witness and has no data. Ask ${other}`;
  return new QuorliteError('no-data', text);
}

/** The error of what only a member of a chain can do; it names the members. */
export function outsideChain({ core }: Replica): QuorliteError {
  const text = 'Cannot do this here: this node is not a member of the chain. Ask one of';
  return new QuorliteError('no-data', `${text} ${core.config.voters.join(', ')}`);
}

function refuse(): never {
  throw noData(null);
}
