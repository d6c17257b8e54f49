/** Most deliberate bugs need few clients and checks. The search is faster without the others. */

import { DRILL_OF_BUG } from './drills/bugs.ts';

/** The value of `--clients` for the bugs whose names begin with a text. The first match counts. */
const CLIENTS: Readonly<Record<string, string>> = {
  'agent: ': 'names,past',
  'application: ': 'application',
  'archive: overlooks a change of settings': 'limits',
  'archive: ': 'names,past',
  'catalog: ': 'names',
  'cursor: ignores the generation': 'swaps',
  'cursor: ': 'recorded',
  'gate: ': 'fast-names',
  'header: a change of settings': 'limits',
  'header: ': 'fast-names',
  'history: ': 'past',
  'migrate: ': 'migrations',
  'reconciler: ': 'names,in-place,limits',
  'recorder: ': 'recorded',
  'replica: ': 'in-place,past,replicas',
  'session: ': 'sessions,connection',
  'teams: a relayed': 'sessions,recorded,wanderer,operator',
  'teams: relayed pages': 'replicas,operator',
  'teams: the oldest changes': 'recorded,wanderer,operator',
  'teams: ': 'wanderer,operator',
  'transaction: ': 'sessions,ledger',
};

/** Returns the options that limit a run to the clients and the checks that `bug` needs. */
export function searchOptions(bug: string): readonly string[] {
  const found = Object.entries(CLIENTS).find(([start]) => bug.startsWith(start));
  const clients = found === undefined || bug in DRILL_OF_BUG ? [] : ['--clients', found[1]];
  return bug.startsWith('catalog: ') ? clients : [...clients, '--skip-views'];
}
