import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { ROOT } from '../../../scripts/root.ts';
import { until } from '../../cluster/nodes.ts';
import { run } from '../../fault/isolated.ts';

const ENTER = `echo 0 > "$0/cgroup.procs"
  exec unshare --mount --pid --cgroup --uts --ipc --kill-child "$@"`;

/** How a system differs from the usual one. */
export interface SystemOptions {
  /** The path of its network namespace. By default, it has the test's. */
  readonly network?: string;
  /** It has neither Node nor the repository, refuses user namespaces, and can change its `/usr`. */
  readonly isBare?: boolean;
  readonly refusesUserNamespaces?: boolean;
  /** A folder that it sees as `/mnt/shared`. */
  readonly shared?: string;
}

/** A small Linux system with its own systemd. Use it in an isolated test with its own processes. */
export class System implements AsyncDisposable {
  readonly #root = fs.mkdtempSync(join(tmpdir(), 'quorlite-system-'));
  readonly #options: SystemOptions;
  #cleanup = new AsyncDisposableStack();
  #pid = '';

  constructor(options: SystemOptions = {}) {
    this.#options = options;
    fs.chmodSync(this.#root, 0o755);
  }

  /** Returns where the test finds a file of the system's own disk. */
  pathOf(path: string): string {
    return this.#root + path;
  }

  /** Adds a file. Those in `/local` appear in `/usr/local`. */
  write(path: string, content: string | Buffer, mode = 0o644): void {
    fs.mkdirSync(dirname(this.#root + path), { recursive: true });
    fs.writeFileSync(this.#root + path, content, { mode });
  }

  /** Adds root, localhost, a log in `/run` for each service, and the start of enabled units. */
  writeBasics(): void {
    const units = '/etc/systemd/system';
    fs.mkdirSync(this.pathOf('/operator'), { mode: 0o700 });
    this.write('/etc/passwd', 'root:x:0:0::/operator:\n');
    this.write('/etc/group', 'root:x:0:\n');
    this.write('/etc/hosts', '127.0.0.1 localhost\n');
    this.write(`${units}/service.d/log.conf`, '[Service]\nStandardOutput=append:/run/%N.log\n');
    this.write(`${units}/multi-user.target`, '[Unit]\nDefaultDependencies=no\n');
    this.write(`${units}/basic.target.d/boot.conf`, '[Unit]\nWants=multi-user.target\n');
  }

  /** Starts systemd in a new control group below that of this process. */
  async boot(): Promise<void> {
    const [mount] = run('findmnt', '-nt', 'cgroup2', '-o', 'TARGET').split('\n');
    const own = /^0::(.*)/m.exec(fs.readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
    const group = `${mount}${own}/${basename(this.#root)}`;
    for (const name of ['sysinit', 'basic'])
      this.write(`/etc/systemd/system/${name}.target`, '[Unit]\nDefaultDependencies=no\n');
    fs.mkdirSync(group);
    this.#cleanup.defer(() => void run('find', group, '-type', 'd', '-delete'));
    const { isBare, shared = '' } = this.#options;
    const boot = [join(import.meta.dirname, 'boot'), this.#root, isBare ? '' : ROOT, shared];
    const words = [...this.#prefix(), ...boot];
    const child = spawn('sh', ['-ec', ENTER, group, ...words], { stdio: 'inherit' });
    const exited = once(child, 'exit');
    this.#cleanup.defer(async () => {
      // `unshare` ends when all processes of the namespace have.
      if (child.exitCode === null) process.kill(Number(this.#pid || child.pid), 'SIGKILL');
      await exited;
    });
    // Until then, the process still has the files of this machine.
    this.#pid = await until('systemd', () =>
      promisify(execFile)('pgrep', ['-P', String(child.pid), '-x', 'systemd']).then(
        ({ stdout }) => stdout.trim(),
        () => null,
      ),
    );
    await this.until('systemctl is-active basic.target');
  }

  /** Runs a script as root, and returns its output. */
  async sh(script: string): Promise<string> {
    const words = [
      ...this.#prefix(),
      'nsenter',
      '--target',
      this.#pid,
      '--mount',
      '--pid',
      '--cgroup',
      '--uts',
      '--ipc',
      'bash',
      '--norc',
      '-ec',
      script,
    ];
    const env = { PATH: '/usr/local/bin:/usr/bin:/usr/sbin' };
    return (await promisify(execFile)('env', words, { env })).stdout.trim();
  }

  /** Repeats a script until it succeeds. */
  until(script: string): Promise<string> {
    return this.sh(`until ${script}; do test $SECONDS -lt 150; sleep 0.5; done`);
  }

  /** Ends all processes at once. The files stay, and the system can boot again. */
  async kill(): Promise<void> {
    await this.#cleanup.disposeAsync();
    this.#cleanup = new AsyncDisposableStack();
    this.#pid = '';
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    fs.rmSync(this.#root, { recursive: true, force: true });
  }

  #prefix(): readonly string[] {
    const { network, isBare, refusesUserNamespaces = isBare } = this.#options;
    return [
      ...(network === undefined ? [] : ['nsenter', `--net=${network}`]),
      ...(refusesUserNamespaces ? [join(import.meta.dirname, 'without-user-namespaces')] : []),
    ];
  }
}
