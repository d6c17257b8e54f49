import type { ProxySettings } from '../../../src/application/proxy/proxy.ts';
import type { World } from '../world.ts';

/** Where the application listens on each machine. */
export const TARGET = 'application:80';

/** Returns the proxy of a machine. If connections were never freed, they would reach its limit. */
export function proxyOf(world: World, machine: string): ProxySettings {
  return {
    targets: [TARGET],
    connect: (request) => {
      const endpoint = world.connectToTarget(machine, request);
      return endpoint === null ? Promise.reject(new Error('refused')) : Promise.resolve(endpoint);
    },
    waitMs: 20_000,
    waitingMax: 8,
    connectionsMax: 16,
  };
}
