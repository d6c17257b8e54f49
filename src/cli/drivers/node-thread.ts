// Runs a node for an application that imports a driver itself. The environment has its options.

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { workerParent } from '../../base/system/threads.ts';
import { within } from '../../base/system/waiting.ts';
import { assembleNode } from '../../node/assemble.ts';
import { checkSettings } from '../../node/check.ts';
import type { NodeThreadData } from '../../sdk/driver/store/link.ts';
import type { DriverDatabases } from '../../server/driver/client.ts';
import { DriverServer } from '../../server/driver/server.ts';
import { optionsOf } from '../command.ts';
import { createLogger } from '../logger.ts';
import { withDefault } from '../options/table.ts';
import { serveOptions } from '../serve/options.ts';
import { FLAGS, settingsOf } from '../serve/serve.ts';
import { databasesOf } from './databases.ts';
import { DiskFiles } from './local-files.ts';

/** How long the application waits for the other nodes of a new cluster. */
const JOIN_MS = 100_000;

const { data, port } = workerParent<NodeThreadData>();
const { link, answered } = data;
port.postMessage(await start().then(() => null, messageOf));
Atomics.store(answered, 0, 1);
Atomics.notify(answered, 0);

async function start(): Promise<void> {
  const table = { ...serveOptions, logLevel: withDefault(serveOptions.logLevel, 'warn') };
  const options = optionsOf({ options: table, envPrefix: 'QUORLITE_' }, {});
  const logger = createLogger({ level: options.logLevel, format: options.logFormat });
  const local = new DiskFiles(process.cwd(), logger);
  const all = { ...settingsOf(options, logger), applicationFiles: local };
  // An application listens only where it has been told to.
  const isSet = (name: string): boolean =>
    Boolean(process.env[`QUORLITE_${name}`] ?? options.config);
  const hasPeers = isSet('PEER') || options.join.length > 0 || options.discovery !== null;
  const http = isSet('HTTP') ? all.http : null;
  const settings = { ...all, http, peerAddress: hasPeers ? all.peerAddress : null };
  checkSettings(settings, FLAGS);
  const node = await assembleNode(settings);
  const shared = await within(SYSTEM_CLOCK, JOIN_MS, node.application.share());
  if (shared === undefined)
    throw new QuorliteError('no-leader', 'the other nodes of the cluster do not answer');
  const { files, tenure } = shared;
  await files.prepare();
  const databases: DriverDatabases = databasesOf(files, tenure, {
    onMisled: () => Promise.resolve(),
    account: null,
  });
  const server = await DriverServer.listen(link, databases);
  void node.stopped.then(async (reason) => {
    logger.error?.('The node has stopped', { reason: messageOf(reason) });
    await server.close();
  });
}
