/**
 * Registers the driver with kubelet, which calls each new socket in `plugins_registry`, and all of
 * them after its own restart. kubelet does not repeat a registration that has failed at its last
 * step, as during an outage of the API server. So the socket is made anew until one succeeds.
 */

import fs from 'node:fs';

import { messageOf } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { DRIVER } from '../names.ts';
import type { KubeletFolder } from './kubelet-folder.ts';
import { type CsiService, serveAtSocket } from './socket.ts';

interface RegistrationOutcome {
  readonly plugin_registered: boolean;
  readonly error: string;
}

const CHECK_MS = 2000;

/** kubelet's report can get lost too, so silence counts as a failure after this time. */
const SILENCE_MS = 30_000;

/** The registration of one node. It lasts until its scope stops. */
export class Registration {
  readonly #kubelet: KubeletFolder;
  readonly #scope: Scope;
  #state: 'offered' | 'registered' | 'failed' = 'offered';
  #loggedFailure: string | null = null;

  constructor(kubelet: KubeletFolder, scope: Scope) {
    this.#kubelet = kubelet;
    this.#scope = scope;
    scope.spawn(this.#run());
  }

  /** Whether kubelet's last report was a success. */
  get isRegistered(): boolean {
    return this.#state === 'registered';
  }

  async #run(): Promise<void> {
    while (!this.#scope.isStopped) {
      using offer = this.#scope.child();
      const sinceMs = offer.clock.now();
      this.#state = 'offered';
      await serveAtSocket(this.#kubelet.registrationSocket, [this.#service()], offer).catch(
        (error: unknown) => this.#onFailure(messageOf(error)),
      );
      do await offer.sleep(CHECK_MS);
      while (!offer.isStopped && !this.#needsNewSocket(offer.clock.now() - sinceMs));
    }
  }

  #needsNewSocket(ageMs: number): boolean {
    if (this.#state === 'failed' || !fs.existsSync(this.#kubelet.registrationSocket)) return true;
    return this.#state === 'offered' && ageMs >= SILENCE_MS;
  }

  #service(): CsiService {
    const endpoint = this.#kubelet.csiSocket;
    return {
      file: 'kubernetes/registration.proto',
      name: 'pluginregistration.Registration',
      methods: {
        GetInfo: () => ({
          type: 'CSIPlugin',
          name: DRIVER,
          endpoint,
          supported_versions: ['1.0.0'],
        }),
        NotifyRegistrationStatus: (outcome: RegistrationOutcome) => {
          if (outcome.plugin_registered) this.#onRegistered();
          else this.#onFailure(outcome.error);
          return {};
        },
      },
    };
  }

  #onRegistered(): void {
    this.#state = 'registered';
    this.#loggedFailure = null;
    this.#scope.logger.info?.('Registered with kubelet', { driver: DRIVER });
  }

  #onFailure(reason: string): void {
    this.#state = 'failed';
    if (reason === this.#loggedFailure) return;
    this.#loggedFailure = reason;
    this.#scope.logger.warn?.('Cannot register with kubelet. Trying again', { reason });
  }
}
