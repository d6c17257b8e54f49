/** The simulated ports of one process. */

import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { Message } from '../../src/cluster/sinks/envelopes.ts';
import type { Target } from '../../src/cluster/sinks/target.ts';
import { runFileJob } from '../../src/database/load/file-job.ts';
import { LongRunner } from '../../src/database/state/long-runner.ts';
import type { SqlPort } from '../../src/database/state/open.ts';
import type { NodePorts } from '../../src/node/assemble.ts';
import { loadModule } from '../../src/sqlite/wasm/module.ts';
import { type MachineClock, SimulatedClock } from '../clock.ts';
import type { MachineDisk } from '../disk.ts';
import type { Lifetime } from '../lifetime.ts';
import { STREAM } from '../random.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { SimulatedWorkers } from '../workers.ts';
import type { Bucket } from './bucket.ts';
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
}

/** A script of this size runs on a copy of a smaller database. */
export const COPIED_SCRIPT_BYTES = 65_536;

/** Returns the ports for a new process. */
export function portsOf(world: World, place: Place): NodePorts {
  const { events, randomness, network } = world;
  const { lifetime } = place;
  return {
    clock: new SimulatedClock({ events, lifetime, machine: place.clock }),
    random: randomness.stream(STREAM.node, lifetime.serial),
    disk: place.disk.mount(lifetime),
    transport: ({ hello }) => network.attach(lifetime, hello),
    sql: sqlOf(world, lifetime),
    makeArchive: (settings) => place.bucket.serviceFor(lifetime, settings),
    openSink: ({ url }) => Promise.resolve(targetOf(world, place, url)),
  };
}

function sqlOf(world: World, lifetime: Lifetime): SqlPort {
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
    pageMemoryBytes: 1_048_576,
    spillPath: (path) => `${directory}/${lifetime.serial}${path.replaceAll('/', '-')}`,
    workers: ({ versions, main: base, clock }) => {
      const common = { module: loadModule(), pages: versions.share, entryBytes: 4096 };
      const workers = new SimulatedWorkers(later, () => {
        const reader = versions.readers.add();
        return new LongRunner({ ...common, base, reader, directory, random, clock });
      });
      workers.versions = versions;
      return workers;
    },
    copiedScriptBytes: COPIED_SCRIPT_BYTES,
    files: ({ disk, clock }) => ({
      run: (job, settle) => {
        later(() => {
          try {
            settle.resolve(
              runFileJob(job, { module: loadModule(), disk, clock, directory, random }),
            );
          } catch (error) {
            settle.reject(QuorliteError.from(error, 'disk'));
          }
        });
        return () => {};
      },
      close: () => Promise.resolve(),
    }),
  };
}

/** While faults last, one send in ten fails, before or after the receiver has taken the batch. */
function targetOf(world: World, { lifetime, receiver }: Place, url: string): Target {
  const draw = world.drawFor(`${url} ${world.now}`);
  return {
    send: ({ messages }) =>
      new Promise((resolve, reject) => {
        world.events.at(lifetime.time + draw.exponential(5), lifetime, () => {
          const fails = world.isWorking && draw.percent(10);
          if (!fails || draw.percent(50)) receiver(url, messages);
          if (fails) reject(new Error('the receiver failed'));
          else resolve();
        });
      }),
    close: () => Promise.resolve(),
  };
}
