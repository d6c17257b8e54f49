import { Program } from '../cluster/program.ts';

/**
 * The command-line arguments of three nodes. The arguments of nodes 1 and 2 are from Marmot's
 * README. The test replaces only the ports and the temporary directory.
 */
const SESSION = [
  '-bootstrap 2@127.0.0.1:8162 -bind 127.0.0.1:8161 -bind-pane localhost:6001 ' +
    '-node-id 1 -db-path /tmp/cache-1.db',
  '-bootstrap 1@127.0.0.1:8161 -bind 127.0.0.1:8162 -bind-pane localhost:6002 ' +
    '-node-id 2 -db-path /tmp/cache-2.db',
  '-bootstrap 2@127.0.0.1:8162 -bind 127.0.0.1:8163 -bind-pane localhost:6003 ' +
    '-node-id 3 -db-path /tmp/cache-3.db',
];

/** Starts the node `at + 1`. `ports` has three ports for peers, and then three for panes. */
export function startMarmot(at: number, ports: readonly number[], folder: string): Program {
  const line = (SESSION[at] ?? '').replaceAll(
    /:(816|600)(\d)/g,
    (_, kind, node) => `:${ports[Number(node) + (kind === '600' ? 2 : -1)]}`,
  );
  return new Program(['marmot', ...line.split(' ').map((word) => word.replace('/tmp', folder))]);
}
