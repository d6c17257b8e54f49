import { DatabaseSync } from 'node:sqlite';

import { Client, credentials, Metadata } from '@grpc/grpc-js';

import { loadService } from '../../src/base/net/proto.ts';
import { must } from '../../src/base/pure/assert.ts';
import { SQL_SERVICE } from '../../src/server/grpc/sql.ts';
import { type Cluster, findRoles, urlOf } from './cluster.ts';

/** An initially empty database that commits each statement separately. */
export interface BatchTarget extends Disposable {
  /** Returns a summary per statement: `3 rows`, `rowid 7` (for an INSERT) or `an error`. */
  run(statements: readonly string[]): Promise<string[]>;
}

interface Result {
  readonly error: object | null;
  readonly rows: readonly object[];
  readonly last_insert_rowid: string;
}

const INSERT = /^insert/i;

/** Opens `file` with native SQLite in this process, configured to sync once per commit. */
export function openPlain(file: string): BatchTarget {
  const database = new DatabaseSync(file, { enableForeignKeyConstraints: false });
  database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
  const run = (sql: string): string => {
    try {
      const statement = database.prepare(sql);
      statement.setReturnArrays(true);
      return INSERT.test(sql)
        ? `rowid ${statement.run().lastInsertRowid}`
        : `${statement.all().length} rows`;
    } catch {
      return 'an error';
    }
  };
  return {
    run: (statements) => Promise.resolve(statements.map(run)),
    [Symbol.dispose]: () => database.close(),
  };
}

/** Creates the database `name` and accesses it through `quorlite.v1.Sql/Batch`. */
export async function openGrpc(
  cluster: Cluster,
  name: string,
  signal: AbortSignal,
): Promise<BatchTarget> {
  const url = urlOf((await findRoles(cluster, signal)).leader);
  const made = await fetch(`${url}/databases/${name}`, { method: 'PUT' });
  if (!made.ok) throw new Error(`Cannot create the database ${name}: ${await made.text()}`);
  const { grpc } = (await (await fetch(`${url}/status`)).json()) as { grpc: { addr: string } };
  const options = { 'grpc.enable_http_proxy': 0, 'grpc.max_receive_message_length': -1 };
  const client = new Client(grpc.addr, credentials.createInsecure(), options);
  const batch = must(
    loadService(SQL_SERVICE)['Batch'],
    () => 'The gRPC service has no Batch method',
  );
  const { path, requestSerialize: encode, responseDeserialize: decode } = batch;
  const metadata = Metadata.fromHttp2Headers({ 'quorlite-database': name });
  const run = async (statements: readonly string[]): Promise<string[]> => {
    const request = { statements: statements.map((sql) => ({ sql })) };
    const results = await new Promise<Result[]>((resolve, reject) => {
      client.makeUnaryRequest(path, encode, decode, request, metadata, (error, response) => {
        if (error === null) resolve((response as { results: Result[] }).results);
        else reject(error);
      });
    });
    return results.map(({ error, rows, last_insert_rowid: rowid }, at) => {
      if (error !== null) return 'an error';
      return INSERT.test(statements[at] ?? '') ? `rowid ${rowid}` : `${rows.length} rows`;
    });
  };
  return { run, [Symbol.dispose]: () => client.close() };
}
