/** What the node would allow, so that no page offers anything else. */

import { isMetadataDatabase } from '../src/cluster/catalog/names.ts';
import type { Permission } from '../src/cluster/users/permission.ts';
import type { Database, Session } from './api/cluster.ts';

/** What a page needs: a permission, or `query` for all tables. */
export type Need = 'status' | 'users' | 'query' | 'whole database' | null;

/** The buttons of a database. */
export type DatabaseAction = 'Back up' | 'Load' | 'Fork' | 'History' | 'Copies' | 'Drop';

/** Whether the user may see a page. For an unlisted database, the page shows the node's answer. */
export function meets(need: Need, session: Session, database: Database | undefined): boolean {
  if (need === null) return true;
  if (need === 'status' || need === 'users') return session.permissions.includes(need);
  if (need === 'whole database' && database?.readsSomeTables === true) return false;
  return (database ?? session).permissions.includes('query');
}

/** Whether the user may change a table, or with null, create one. */
export function mayWrite(database: Database | undefined, table: string | null): boolean {
  if (database?.permissions.includes('execute') !== true || database.volume !== undefined)
    return false;
  return database.writableTables?.some((one) => one.toLowerCase() === table?.toLowerCase()) ?? true;
}

/** Returns what the user can do to a database. */
export function actionsFor(database: Database, session: Session): DatabaseAction[] {
  const { name, volume, protocol, isBarred = false } = database;
  const has = (permission: Permission): boolean => database.permissions.includes(permission);
  const mayManage = session.permissions.includes('databases') && !isBarred;
  const isMetadata = isMetadataDatabase(name);
  const isFixed = name === 'main' || volume !== undefined;
  const all: readonly (readonly [DatabaseAction, boolean])[] = [
    ['Back up', has('backup')],
    ['Load', has('load') && !isMetadata],
    ['Fork', mayManage],
    ['History', mayManage && !isMetadata],
    ['Copies', mayManage && !isFixed && protocol !== 'chain'],
    ['Drop', mayManage && !isFixed],
  ];
  return all.filter(([, isAllowed]) => isAllowed).map(([action]) => action);
}
