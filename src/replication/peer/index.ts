/**
 * `quorlite/transport`: the API for custom transports between nodes. See
 * docs/reference/transports.md.
 */

export { channelOf } from './codec.ts';
export type { TcpOptions as TransportOptions } from './tcp.ts';
export type { Channel, Hello, Packet, Transport, TransportEvents } from './transport.ts';
export { loadTransport, type TransportFactory, type TransportName } from './transports.ts';
