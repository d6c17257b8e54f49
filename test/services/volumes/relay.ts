/** A machine's proxy: passes connections to a host and port on to the loopback interface. */

import { connect, createServer } from 'node:net';

import { PORT } from './application.ts';

createServer({ noDelay: true }, (client) => {
  const server = connect({ host: '127.0.0.1', port: PORT, noDelay: true });
  client.on('error', () => server.destroy());
  server.on('error', () => client.destroy());
  client.pipe(server).pipe(client);
}).listen(Number(process.argv[3]), process.argv[2]);
