/** A node prints this when the stand-in is ready. */
export const READY = 'The stand-in is ready';

/** A node prints this when it first relays a client's request. */
export const RELAYED = 'A request was relayed';
