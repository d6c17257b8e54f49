/** The calls of the Docker Engine API that `FailedStarts` needs. */

import { once } from 'node:events';
import fs from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';

/** A part of what `docker inspect` shows. */
export interface DockerContainer {
  readonly Id: string;
  readonly Name: string;
  readonly State: { readonly Status: string; readonly Error: string; readonly StartedAt: string };
  readonly HostConfig: { readonly RestartPolicy: { readonly Name: string } };
}

interface ListedContainer {
  readonly Id: string;
  readonly Mounts: readonly { readonly Name?: string; readonly Driver?: string }[] | null;
}

/** A start includes `Mount`, for which Docker waits two minutes. */
const CALL_MS = 150_000;

const EXITED = `/containers/json?filters=${encodeURIComponent('{"status":["exited"]}')}`;

/** The Docker daemon that uses a plugin. */
export class DockerApi {
  /** The name under which the daemon knows the plugin. */
  readonly #driver: string;
  readonly #runDirectory: string;
  readonly #signal: AbortSignal;

  /** Returns null unless the socket is where Docker looks for plugins. */
  static ofPlugin(socket: string, signal: AbortSignal): DockerApi | null {
    const parsed = path.parse(path.resolve(socket));
    return parsed.dir.endsWith('/docker/plugins') ? new DockerApi(parsed, signal) : null;
  }

  constructor({ dir, name }: path.ParsedPath, signal: AbortSignal) {
    this.#driver = name;
    this.#runDirectory = path.join(dir, '../..');
    this.#signal = signal;
  }

  /** Returns the exited containers that use the plugin: one such volume for each id. */
  async listExited(): Promise<ReadonlyMap<string, string>> {
    const volumes = new Map<string, string>();
    // A connection would make systemd start a daemon that was stopped on purpose.
    if (!fs.existsSync(`${this.#runDirectory}/docker.pid`)) return volumes;
    const answer = await this.#call('GET', EXITED);
    for (const { Id, Mounts } of JSON.parse(answer) as readonly ListedContainer[])
      for (const { Driver, Name } of Mounts ?? [])
        if (Driver === this.#driver && Name !== undefined) volumes.set(Id, Name);
    return volumes;
  }

  async inspect(id: string): Promise<DockerContainer> {
    return JSON.parse(await this.#call('GET', `/containers/${id}/json`)) as DockerContainer;
  }

  async start(id: string): Promise<void> {
    await this.#call('POST', `/containers/${id}/start`);
  }

  async #call(method: string, route: string): Promise<string> {
    const socketPath = `${this.#runDirectory}/docker.sock`;
    const sent = request({ socketPath, method, path: route, agent: false, signal: this.#signal });
    sent.setTimeout(CALL_MS, () => sent.destroy(new Error('Docker does not answer')));
    const [response] = (await once(sent.end(), 'response')) as [IncomingMessage];
    sent.on('error', (error) => response.destroy(error));
    const body = await text(response);
    if (Number(response.statusCode) >= 400) throw new Error(`Docker answers ${body.trim()}`);
    return body;
  }
}
