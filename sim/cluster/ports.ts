/** The simulated ports of one process. */

import type { Message } from '../../src/cluster/targets/envelopes.ts';
import type { Target } from '../../src/cluster/targets/target.ts';
import type { SqlPort } from '../../src/database/open.ts';
import type { NodePorts } from '../../src/node/assemble.ts';
import { PageFrames } from '../../src/sqlite/pages/frames.ts';
import { PageCache } from '../../src/sqlite/pages/page-cache.ts';
import { type MachineClock, SimulatedClock } from '../common/clock.ts';
import type { MachineDisk } from '../common/disk.ts';
import type { Lifetime } from '../common/lifetime.ts';
import { STREAM } from '../common/random.ts';
import { temporaryDirectory } from '../common/temporary-directory.ts';
import { simulatedThread, type ThreadParts } from '../common/workers.ts';
import { backupPortsOf } from './background/backups.ts';
import type { Bucket } from './bucket.ts';
import type { MemoryFolders } from './manage/memory-folders.ts';
import type { World } from './world.ts';

/** Takes the messages that a sink sends to `url`. */
export type Receiver = (url: string, messages: readonly Message[]) => void;

/** A process, its machine, and the receiver of its sinks. */
export interface Place {
  readonly lifetime: Lifetime;
  readonly disk: MachineDisk;
  readonly clock: MachineClock;
  readonly receiver: Receiver;
  readonly bucket: Bucket;
  readonly ownFolders: MemoryFolders;
}

/** A script of this size runs on a copy of a smaller database. */
export const COPIED_SCRIPT_BYTES = 65_536;

/** Fewer than the databases of a run, so that threads change between them. */
const THREADS_MAX = 6;

/** Returns the ports for a new process. */
export function portsOf(world: World, place: Place): NodePorts {
  const { events, randomness, network } = world;
  const { lifetime } = place;
  const clock = new SimulatedClock({ events, lifetime, machine: place.clock });
  const disk = place.disk.mount(lifetime);
  return {
    clock,
    random: randomness.stream(STREAM.node, lifetime.serial),
    disk,
    transport: ({ hello, limits }) => network.attach(lifetime, hello, limits),
    sql: sqlOf(world, lifetime, { clock, disk }),
    makeArchive: (settings) => place.bucket.serviceFor(lifetime, settings),
    backups: world.plan.hasBackups ? backupPortsOf(world, lifetime) : null,
    ownFolders: world.plan.hasOwnFolders === true ? place.ownFolders : null,
    openSink: ({ url }) => Promise.resolve(targetOf(world, place, url)),
  };
}

function sqlOf(
  world: World,
  lifetime: Lifetime,
  ports: Pick<ThreadParts, 'clock' | 'disk'>,
): SqlPort {
  const draw = world.randomness.stream(STREAM.machineTime, lifetime.serial);
  const random = (into: Uint8Array): void => {
    for (let at = 0; at < into.length; at++) into[at] = draw.below(256);
  };
  const later = (run: () => void): void =>
    void world.events.at(
      lifetime.time + world.sqlMs * (0.5 + draw.below(100) / 100),
      lifetime,
      run,
    );
  const directory = temporaryDirectory();
  return {
    random,
    pageMemoryBytes: world.plan.pageMemoryBytes ?? 1_048_576,
    pageFrames: new PageFrames(world.plan.memory?.pages ?? Infinity),
    pageCache: new PageCache({ bytes: 65_536, fileBytesMin: 0 }),
    spillPath: (path) => `${directory}/${lifetime.serial}-${encodeURIComponent(path)}`,
    copiedScriptBytes: COPIED_SCRIPT_BYTES,
    appendedStateBytes: world.plan.appendedStateBytes ?? Infinity,
    copiedFileBytes: world.plan.copiedFileBytes ?? Infinity,
    threadsMax: THREADS_MAX,
    startThread: (_functions, events) => simulatedThread({ ...ports, later, random }, events),
  };
}

/** While faults last, one send in ten fails, before or after the receiver has taken the batch. */
function targetOf(world: World, { lifetime, receiver }: Place, url: string): Target {
  const draw = world.drawFor(`${url} ${world.now}`);
  return {
    send: ({ messages }) =>
      new Promise((resolve, reject) => {
        world.events.at(lifetime.time + draw.exponential(5), lifetime, () => {
          if (world.refusing.has(url)) return reject(new Error('the receiver is down'));
          const fails = world.isWorking && draw.percent(10);
          if (!fails || draw.percent(50)) receiver(url, messages);
          if (fails) reject(new Error('the receiver failed'));
          else resolve();
        });
      }),
    close: () => Promise.resolve(),
  };
}
