/** The descriptions of databases that clients get. */

import { must } from '../../base/pure/assert.ts';
import type { HistoryWindow } from '../../base/pure/history.ts';
import { pageOf, type PageOptions } from '../../base/pure/name-page.ts';
import { idsIn } from '../catalog/placement/placement.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { viewOf } from '../control/chains.ts';
import type { Parts } from '../control/parts.ts';
import type { DatabaseInfo, DatabasePage, Where } from '../local/registry.ts';

/** Describes a database under `name`. `parts` is null until the node is a member. */
export function describe(parts: Parts | null, name: string, record: DatabaseRecord): DatabaseInfo {
  const { id, settings, placement } = record;
  const members = parts?.node.members ?? [];
  const layout = parts?.agent.catalog.layouts.get(id);
  if (layout !== undefined) {
    const chain = viewOf(layout, parts?.node.host.chains.coordinator ?? null);
    return { name, id, settings, nodes: chain.order, chain };
  }
  const withData = members.filter(({ role }) => role !== 'witness');
  if (placement === null)
    return { name, id, settings, nodes: withData.map((one) => one.id).sort() };
  const info = { name, id, settings, nodes: idsIn(placement.nodes, withData) };
  return placement.goal === null ? info : { ...info, movingTo: idsIn(placement.goal, members) };
}

/** Describes the database that has `name` on this node, if there is one. */
export function describeNamed(parts: Parts | null, name: string): DatabaseInfo | undefined {
  const named = parts?.agent.named.get(name);
  return named && describe(parts, name, named.record);
}

/** Describes one page of the databases that this node knows. Of the others, it reads the names. */
export function pageIn(
  parts: Parts | null,
  options: PageOptions,
  where: Where | null,
): DatabasePage {
  const recordOf = (name: string): DatabaseRecord =>
    must(parts?.agent.named.get(name), () => name).record;
  const all = [...(parts?.agent.named.keys() ?? [])];
  const wanted = where === null ? all : all.filter((name) => where(name, recordOf(name).settings));
  const { names, ...page } = pageOf(wanted, options);
  return { databases: names.map((name) => describe(parts, name, recordOf(name))), ...page };
}

/** Adds to each database of a page how far back it can be restored. */
export function withWindows(
  page: DatabasePage,
  past: { windows(names: readonly string[]): ReadonlyMap<string, HistoryWindow> },
): DatabasePage {
  const windows = past.windows(page.databases.map(({ name }) => name));
  const databases = page.databases.map((info) => {
    const history = windows.get(info.name);
    return history === undefined ? info : { ...info, history };
  });
  return { ...page, databases };
}
