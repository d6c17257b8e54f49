// Runs `quorlite serve` with a rate limit and counters on HTTP requests and peer messages.

import { SystemClock } from '../../src/base/system/system.ts';
import { run } from '../../src/cli/run.ts';
import { TcpTransport } from '../../src/replication/peer/tcp.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import { TOPIC } from '../../src/replication/replica/topics.ts';
import { Router } from '../../src/server/http/router.ts';
import { Cap } from './cap.ts';

/**
 * A command from the parent process. `args` starts the node with those arguments. `cap` sets a new
 * rate limit, and the node replies with its `Usage` since the previous limit was set.
 */
export type NodeCommand = { readonly args: readonly string[] } | { readonly cap: number };

/**
 * A count or a cost for each kind of message. `read` and `write` are client requests, `log` is log
 * replication, and `control` covers all other messages between nodes.
 */
export type Messages = Record<'read' | 'write' | 'log' | 'control', number>;

/** A node's message counts and CPU time during one measurement period. */
export interface Usage {
  readonly messages: Messages;
  readonly cpuMicroseconds: number;
  /** The fraction of its rate limit that the node used. */
  readonly busy: number;
}

const cap = new Cap(new SystemClock());
let period = newPeriod();

const handle = Reflect.get(Router.prototype, 'handle');
Router.prototype.handle = function (exchange) {
  period.messages[exchange.method === 'GET' ? 'read' : 'write']++;
  cap.take('client', () => handle.call(this, exchange));
};

const start = Reflect.get(TcpTransport.prototype, 'start');
TcpTransport.prototype.start = function (events) {
  return start.call(this, {
    onPacket(from, packet) {
      period.messages[carriesLog(packet) ? 'log' : 'control']++;
      cap.take('peer', () => events.onPacket(from, packet));
    },
    // Queue connection events too, so that they stay in order with the packets.
    onConnected: (peer) => cap.take('peer', () => events.onConnected(peer)),
    onDisconnected: (peer) => cap.take('peer', () => events.onDisconnected(peer)),
    admit: (peer) => events.admit(peer),
    onRefused: (address, reason) => events.onRefused(address, reason),
  });
};

// Silence the node. It shares standard output with the parent, which prints the results there.
console.log = () => {};
process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.on('message', (command: NodeCommand) => {
  // A command with `args` starts the node. It needs no reply here, because the node itself notifies
  // the parent process when it is listening.
  if ('args' in command) void run(command.args).then((code) => process.exit(code));
  else process.send?.(endPeriod(command.cap));
});

function newPeriod() {
  const messages: Messages = { read: 0, write: 0, log: 0, control: 0 };
  return { messages, sinceMs: performance.now(), cpu: process.cpuUsage() };
}

function endPeriod(nextCap: number): Usage {
  const { messages, sinceMs, cpu } = period;
  const { user, system } = process.cpuUsage(cpu);
  period = newPeriod();
  const busy = 1 - cap.reset(nextCap) / (period.sinceMs - sinceMs);
  return { messages, cpuMicroseconds: user + system, busy };
}

function carriesLog(packet: Packet): boolean {
  if (packet.kind === 'raft') return packet.message.kind === 'append';
  return packet.kind === 'note' && packet.topic === TOPIC.chainEntries;
}
