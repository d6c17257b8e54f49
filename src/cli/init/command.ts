import type { Command } from 'commander';

import { must } from '../../base/pure/assert.ts';
import { stdout } from '../../base/system/stdio.ts';
import { addCommand } from '../command.ts';
import { initOptions } from './options.ts';

/** Adds `quorlite init`. */
export function addInitCommand(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'init',
      summary: 'Write the files of a secure cluster, in a folder for each machine.',
      examples: [
        'init db1 db2 db3 --app-user app --volume /srv/app/data -- /srv/app/start',
        'init db1 db2 --witness db3 --containers',
        'init db1 --archive s3://backups/shop --executable /usr/bin/quorlite',
        'init 10.0.0.1 10.0.0.2 10.0.0.3',
        'init --helm',
        'init --kubernetes 10.0.0.1 10.0.0.2 10.0.0.3',
        'init --add 10.0.0.4',
      ],
      common: ['dir', 'witness', 'archive', 'volume', 'appUser', 'proxy', 'containers', 'add'],
      notes:
        'Without machines, --options, --archive, --pass-env, --app-env, --executable,\n' +
        '--image, --kubelet-dir, --dns-policy, --protected-label and --ca-key change the\n' +
        'cluster of --dir, as does --name with --renew.\n' +
        'It contacts no machine, and overwrites no file. See quorlite help production.md.\n',
      argument: null,
      rest: {
        name: '[machine...]',
        about: "addresses or host names; after --, the application's command",
      },
      options: initOptions,
      envPrefix: 'QUORLITE_INIT_',
      run: async (options, _first, _second, words) => {
        // Commander removes the two dashes from a subcommand's words, but not from its parent's.
        const dashes = program.args.indexOf('--');
        const command = dashes < 0 ? [] : program.args.slice(dashes + 1);
        const hosts = words.slice(0, words.length - command.length);
        const { init } = await import('./init.ts');
        stdout.relay((await init({ ...options, hosts, command })).join('\n'));
        return 0;
      },
    },
    onExit,
  );
  // Options may follow the machines.
  program.commands.at(-1)?.passThroughOptions(false);
}

/** Adds `quorlite init-pod`. Users keep their manifests, so its arguments must not change. */
export function addInitPodCommand(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'init-pod',
      summary: 'Configure a pod; the Helm chart and the manifest run this.',
      examples: ['init-pod "$NODE_NAME" "$NODE_IP"'],
      notes:
        'It writes /etc/quorlite. Without data, it first waits for the other machines. If a\n' +
        'manifest lacks such a machine, it labels that instead, and Kubernetes removes the pod.\n',
      argument: { name: '<name>', about: "the machine's name in Kubernetes" },
      second: { name: '<address>', about: "the machine's IP address" },
      options: {},
      envPrefix: 'QUORLITE_INIT_POD_',
      run: async (_options, name, address) => {
        const { initPod } = await import('./kubernetes/init-pod.ts');
        await initPod(
          must(name, () => 'No name'),
          must(address, () => 'No address'),
        );
        return 0;
      },
    },
    onExit,
  );
}
