/** The test cluster, for tests and benchmarks. See ../README.md. */

import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import { until } from '../../../cluster/nodes.ts';
import { installed } from '../../volumes/application.ts';

/** The machines that run from the start, which are also the names of their Kubernetes nodes. */
export const MACHINES: readonly string[] = ['m1', 'm2', 'm3'];

/** The script that starts and controls the cluster. */
export const CLUSTER_SCRIPT: string = join(import.meta.dirname, '../cluster');

/** Ends only waits that hang. */
export const WAIT_SECONDS = 300;

const POLL_MS = 500;

/** What tests read of a pod. */
export interface TestPod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
  };
  readonly spec: { readonly nodeName: string };
  readonly status: {
    readonly containerStatuses?: readonly {
      readonly ready: boolean;
      readonly restartCount: number;
      readonly containerID: string;
    }[];
  };
}

/** A running cluster, and a namespace in it for one test. */
export class Kubernetes implements AsyncDisposable {
  /** The cluster's `KUBE_DIR`. */
  readonly folder: string;
  readonly namespace: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #resources = new AsyncDisposableStack();

  /** `variables` are further ones for the script `cluster`. */
  constructor(folder: string, variables: NodeJS.ProcessEnv = {}, namespace?: string) {
    this.folder = resolve(folder);
    this.namespace = namespace ?? `test-${randomBytes(3).toString('hex')}`;
    this.#env = { ...process.env, ...variables, KUBE_DIR: this.folder };
  }

  /** Uses the cluster that runs in `KUBE_DIR`. Without that variable, starts a new one. */
  static async open(): Promise<Kubernetes> {
    const running = process.env['KUBE_DIR'];
    if (running === undefined) return await new Kubernetes(freshFolder()).#open();
    const kube = new Kubernetes(running);
    await kube.#createNamespace();
    kube.#resources.defer(async () => {
      await kube.kubectl('delete', 'ns', kube.namespace, '--wait=false', '--ignore-not-found');
    });
    return kube;
  }

  /** Starts a cluster in which each machine has a disk of this size, such as `8G`. */
  static openWithDisks(size: string): Promise<Kubernetes> {
    return new Kubernetes(freshFolder(), { KUBE_DISK: size }).#open();
  }

  /** Starts another Kubernetes, which shares only the archives and the namespace's name. */
  openSecond(): Promise<Kubernetes> {
    const variables = { KUBE_ARCHIVE: join(this.folder, 'state/archive') };
    return new Kubernetes(freshFolder(), variables, this.namespace).#open();
  }

  /** Returns the address of a machine, also after `readdress`. */
  addressOf(machine: string): string {
    const file = join(this.folder, `state/${machine}.address`);
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : addressOf(machine);
  }

  /** Runs the script `cluster`, as in `control('crash', 'm1')`, and returns its trimmed output. */
  control(...words: readonly string[]): Promise<string> {
    return this.#run(words, '');
  }

  /** Runs kubectl in the test's namespace, unless the arguments name another. */
  kubectl(...words: readonly string[]): Promise<string> {
    return this.control('kubectl', '-n', this.namespace, ...words);
  }

  /** Runs a bash script on a machine. */
  on(machine: string, script: string): Promise<string> {
    return this.control('on', machine, 'bash', '-ec', script);
  }

  /** Applies YAML or objects, in the test's namespace. */
  apply(manifest: string | readonly object[]): Promise<string> {
    const list = { apiVersion: 'v1', kind: 'List', items: manifest };
    const input = typeof manifest === 'string' ? manifest : JSON.stringify(list);
    return this.#run(['kubectl', '-n', this.namespace, 'apply', '-f', '-'], input);
  }

  /** Returns the result of `kubectl get`. */
  async get<T>(...words: readonly string[]): Promise<T> {
    return JSON.parse(await this.kubectl('get', '-o', 'json', ...words)) as T;
  }

  /** Lists the pods that these arguments of `kubectl get pods` select. */
  async pods(...words: readonly string[]): Promise<TestPod[]> {
    const { items } = await this.get<{ items: TestPod[] }>('pods', ...words);
    return items;
  }

  /** Waits until a workload, such as `deployment/shop`, has all its new pods. */
  async rolledOut(...words: readonly string[]): Promise<void> {
    await this.kubectl('rollout', 'status', `--timeout=${WAIT_SECONDS}s`, ...words);
  }

  /** Returns a URL on this computer's loopback interface for the first port of a Service. */
  async urlOf(service: string): Promise<string> {
    const fields = 'jsonpath={.spec.clusterIP} {.spec.ports[0].port}';
    const address = await this.kubectl('get', 'service', service, '-o', fields);
    await using server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const program = [process.execPath, join(import.meta.dirname, 'relay.ts')];
    const relay = spawn(CLUSTER_SCRIPT, ['in', ...program, ...address.split(' ')], {
      env: this.#env,
      stdio: ['pipe', 'ignore', 'inherit', 'ipc'],
    });
    this.#resources.defer(() => void relay.stdin?.end());
    relay.send('listen', server);
    await once(relay, 'message');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** Replaces Kubernetes by an empty one with the test's namespace. Images and archives stay. */
  async reset(): Promise<void> {
    await this.control('reset');
    await this.#createNamespace();
  }

  /** Stops a cluster that `open` has started. In another, deletes the test's namespace. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  async #open(): Promise<Kubernetes> {
    await using undo = new AsyncDisposableStack();
    undo.use(this);
    await this.#start();
    this.#resources.defer(() => this.#saveObjects());
    await this.#createNamespace();
    undo.move();
    return this;
  }

  /** Keeps the last state beside the logs, because only events say why a pod waits. */
  async #saveObjects(): Promise<void> {
    const words = ['get', 'pods,pvc,pv,events', '-A', '-o', 'wide', '--request-timeout=20s'];
    // A test may end while the API server is down.
    const text = await this.control('kubectl', ...words).catch(String);
    fs.writeFileSync(join(this.folder, 'logs/objects.log'), `${text}\n`);
  }

  async #start(): Promise<void> {
    // The signal ends the cluster if this process is killed.
    const child = spawn('setpriv', ['--pdeathsig', 'TERM', CLUSTER_SCRIPT, 'up'], {
      env: this.#env,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = once(child, 'close');
    let errors = '';
    child.stderr.on('data', (text) => (errors += String(text)));
    this.#resources.defer(async () => {
      child.kill();
      await ended;
    });
    await eventually('Kubernetes', () => {
      if (child.exitCode !== null) throw new Error(`Cannot start Kubernetes: ${errors}`);
      return fs.existsSync(join(this.folder, 'state/ready'));
    });
  }

  async #createNamespace(): Promise<void> {
    await this.kubectl('create', 'namespace', this.namespace);
    await this.kubectl('wait', '--for=create', `--timeout=${WAIT_SECONDS}s`, 'sa/default');
  }

  async #run(words: readonly string[], input: string): Promise<string> {
    const options = { env: this.#env, maxBuffer: Infinity };
    const running = promisify(execFile)(CLUSTER_SCRIPT, words, options);
    running.child.stdin?.end(input === '' ? undefined : input);
    const { stdout } = await running;
    return stdout.trim();
  }
}

/** Returns the first address of a machine, such as `m1`. */
export function addressOf(machine: string): string {
  return `10.77.0.${machine.slice(1)}`;
}

/** Waits for a truthy result. It pauses between the attempts, because kubectl is expensive. */
export function eventually<T>(
  what: string,
  find: () => T | false | null | undefined | Promise<T | false | null | undefined>,
): Promise<T> {
  return until<T>(what, async () => (await find()) || delay(POLL_MS, null), WAIT_SECONDS * 1000);
}

function freshFolder(): string {
  return installed('kubernetes', 'runs', `${Date.now()}-${process.pid}`);
}
