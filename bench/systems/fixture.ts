/** Loads the initial data into a cluster, and checks its row counts after the benchmark. */
import { COUNT_ROWS, itemStatements, SCHEMA, type Statement } from '../workloads/schema.ts';
import type { Operation } from '../workloads/workload.ts';
import { type Cluster, findRoles, type ServerNode, urlOf } from './cluster.ts';

const REQUEST_MS = 30_000;

/** The number of inserted rows that a cluster has acknowledged, per table. */
export interface Acknowledged {
  person: number;
  batch: number;
  /** True if a request failed. The tables may then have more rows than were acknowledged. */
  uncertain: boolean;
}

/** Updates the row counts in `rows` after `operation` has succeeded `answers` times. */
export function acknowledge(rows: Acknowledged, operation: Operation, answers: number): void {
  if (operation.kind === 'insert') rows.person += answers;
  if (operation.kind === 'transaction') rows.batch += answers * operation.rows;
}

/** Waits for a leader, then creates the tables and the rows for the read workloads. */
export async function prepareCluster(cluster: Cluster, signal: AbortSignal): Promise<void> {
  const { leader } = await findRoles(cluster, signal);
  await execute(
    leader,
    SCHEMA.map((sql) => [sql] as const),
  );
  await execute(leader, itemStatements());
}

/**
 * Counts the rows on every node at consistency `level`, and returns a message for each mismatch.
 * Too few rows mean lost writes, and too many mean duplicated writes.
 */
export async function compareRows(
  cluster: Cluster,
  acknowledged: Acknowledged,
  level: string,
): Promise<readonly string[]> {
  const wanted = `${acknowledged.person} and ${acknowledged.batch}`;
  const problems = await Promise.all(
    cluster.nodes.map(async (node) => {
      const [[person, batch] = []] = await query(node, COUNT_ROWS, level);
      const found = `${String(person)} and ${String(batch)}`;
      const missing = Number(person) < acknowledged.person || Number(batch) < acknowledged.batch;
      return found === wanted || (acknowledged.uncertain && !missing)
        ? null
        : `${cluster.name} at ${urlOf(node)} has ${found} rows in the tables "person" and ` +
            `"batch", but ${wanted} were acknowledged`;
    }),
  );
  return problems.filter((problem) => problem !== null);
}

/** Runs a query and returns its rows. @throws {Error} if it fails */
export async function query(
  node: ServerNode,
  sql: string,
  level: string,
): Promise<readonly (readonly unknown[])[]> {
  const answer = await post(node, `/db/query?level=${level}`, [[sql]]);
  return answer.results[0]?.values ?? [];
}

/** Runs statements in one transaction. @throws {Error} when one fails */
export async function execute(node: ServerNode, statements: readonly Statement[]): Promise<void> {
  await post(node, '/db/execute?transaction', statements);
}

interface Results {
  readonly results: readonly { readonly values?: readonly (readonly unknown[])[] }[];
}

async function post(
  node: ServerNode,
  path: string,
  statements: readonly Statement[],
): Promise<Results> {
  const response = await fetch(`${urlOf(node)}${path}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(statements),
    signal: AbortSignal.timeout(REQUEST_MS),
  });
  const text = await response.text();
  if (!response.ok || text.includes('"error"')) {
    throw new Error(`Cannot run ${path} at ${urlOf(node)}: ${response.status} ${text}`);
  }
  return JSON.parse(text) as Results;
}
