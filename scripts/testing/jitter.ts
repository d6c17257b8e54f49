// `npm test -- --jitter` loads this into the processes of test/. It delays some messages between
// nodes and some syncs, as a busy machine does. A test that assumes that a follower has caught up
// then fails in most runs, instead of rarely.

import fs from 'node:fs';
import { Socket } from 'node:net';

const DELAYED_SHARE = 0.3;
const DELAY_MS_MAX = 40;

/** Nodes begin every connection to each other with these bytes. */
const PREAMBLE = Buffer.from('QUORLITE');

// Tests may replace the global timers with fake ones.
const after = setTimeout;
const peers = new WeakSet<Socket>();

function soon(act: () => void): void {
  if (Math.random() < DELAYED_SHARE) after(act, Math.random() * DELAY_MS_MAX);
  else act();
}

const write = Reflect.get(Socket.prototype, '_write');
Reflect.set(
  Socket.prototype,
  '_write',
  function delayed(this: Socket, ...args: Parameters<typeof write>): void {
    const chunk: unknown = args[0];
    if (chunk instanceof Uint8Array && PREAMBLE.equals(chunk.subarray(0, PREAMBLE.length)))
      peers.add(this);
    if (peers.has(this)) soon(() => write.apply(this, args));
    else write.apply(this, args);
  },
);

const { fdatasync } = fs;
Reflect.set(fs, 'fdatasync', (descriptor: number, done: fs.NoParamCallback): void => {
  fdatasync(descriptor, (error) => soon(() => done(error)));
});
