/**
 * Runs in the cluster's network until its input ends. It gets a listening socket from the test, and
 * passes each connection on to the host and port in its arguments.
 */

import { connect, type Server } from 'node:net';

/** A dead machine answers nothing. Without these limits, clients would wait past a failover. */
const CONNECT_MS = 1000;
const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 1000 };

const [host, port] = process.argv.slice(2);

process.stdin.resume().once('end', () => process.exit());
process.once('message', (_, server) => {
  (server as Server).on('connection', (client) => {
    const pod = connect({ host, port: Number(port), noDelay: true, ...KEEP_ALIVE });
    pod.setTimeout(CONNECT_MS, () => pod.destroy(new Error('No answer')));
    pod.once('connect', () => pod.setTimeout(0));
    pod.on('error', () => client.destroy());
    client.on('error', () => pod.destroy());
    client.setNoDelay().pipe(pod).pipe(client);
  });
  process.send?.('listening');
});
