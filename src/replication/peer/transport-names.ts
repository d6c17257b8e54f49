// The table of options needs these names, and must not load the transports.

/** The transports that are built in. */
export const TRANSPORT_NAMES = ['tcp', 'websocket', 'grpc'] as const;

/** One of `TRANSPORT_NAMES`. */
export type TransportName = (typeof TRANSPORT_NAMES)[number];
