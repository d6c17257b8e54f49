import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';

import { isLoopback, parseAddress } from '../../base/pure/address.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { listenError } from '../../base/pure/listen-error.ts';
import type { ServeOptions } from '../serve/options.ts';
import { attempt, type Finding, judge } from './finding.ts';
import type { NodeCheckOptions } from './options.ts';

const CONNECT_MS = 2000;
const check = 'address';

/** Checks the addresses that a node listens on, advertises and joins. */
export async function checkAddresses(options: NodeCheckOptions): Promise<readonly Finding[]> {
  const { peer, peerAdvertise, httpAdvertise, grpcAdvertise, join } = options;
  const self = peerAdvertise ?? peer;
  const others = join.filter((address) => address !== self);
  const advertised = [peerAdvertise, httpAdvertise, grpcAdvertise].filter((one) => one !== null);
  return [
    ...(options.running ? [] : await checkListeners(options)),
    judge(check, `Other nodes will connect to ${self}`, [
      isLoopback(self) && !others.every(isLoopback),
      'error',
      'Other machines cannot reach a loopback address. Change --peer or --peer-advertise.',
    ]),
    ...(await Promise.all(advertised.map(checkName))).flat(),
    ...(await Promise.all(others.map(checkPeer))),
  ];
}

/**
 * Checks that each listen address is available. All sockets stay open until the last check is done,
 * which detects two options that use the same port.
 */
async function checkListeners(options: ServeOptions): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const servers: Server[] = [];
  for (const name of ['http', 'grpc', 'peer'] as const) {
    const address = options[name];
    if (address === null) continue;
    const server = createServer((socket) => socket.destroy());
    try {
      await once(server.listen({ ...parseAddress(address) }), 'listening');
      servers.push(server);
      findings.push(judge(check, `--${name} ${address} is available`));
    } catch (error) {
      const { message } = listenError(name === 'peer' ? 'peers' : 'clients', address, error);
      const advice = `Change --${name}, or use \`quorlite doctor cluster\` if the node is running.`;
      findings.push({ level: 'error', check, message, advice });
    }
  }
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return findings;
}

function checkName(address: Address): Promise<readonly Finding[]> {
  const advice = `Add ${address} to DNS, or advertise an IP address.`;
  return attempt({ level: 'warning', check, advice }, async () => {
    const found = await lookup(parseAddress(address)?.host ?? '');
    return [judge(check, `${address} resolves to ${found.address}`)];
  });
}

async function checkPeer(address: Address): Promise<Finding> {
  const socket = connect({ port: 0, ...parseAddress(address), timeout: CONNECT_MS });
  socket.once('timeout', () => socket.destroy(new Error('timed out')));
  try {
    await once(socket, 'connect');
    return judge(check, `${address} accepts connections`);
  } catch (error) {
    const message = `Cannot connect to ${address}: ${messageOf(error)}`;
    const advice = 'Start that node. If it is already running, check --join and the firewall.';
    return { level: 'warning', check, message, advice };
  } finally {
    socket.destroy();
  }
}
