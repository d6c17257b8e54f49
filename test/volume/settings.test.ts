// Tier: long

// Takes each row of the table of settings through each place that reads the table.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { ManualClock } from '../../src/base/pure/manual-clock.ts';
import { nodeFlagsOf } from '../../src/cli/dev/application.ts';
import { devOptions } from '../../src/cli/dev/options.ts';
import { type OptionTable, resolveOptions, variableName } from '../../src/cli/options/table.ts';
import { checkOptionConflicts } from '../../src/cli/run-command/option-conflicts.ts';
import { runOptions } from '../../src/cli/run-command/options.ts';
import { sharedOptionsOf } from '../../src/cli/run-command/shared-options.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import type { Parts } from '../../src/cluster/control/parts.ts';
import { RELEASE_FORMAT } from '../../src/database/state/entry.ts';
import {
  completeSettings,
  NO_VOLUME_SETTINGS,
  RUN_SETTING_ROWS,
  SETTING_ROWS,
  type SettingValues,
  type VolumeSetting,
} from '../../src/sqlite/request/volume-settings.ts';
import {
  VolumeDriver,
  type VolumeDriverPorts,
} from '../../src/volume/attach/plugin/volume-driver.ts';
import type { MountPlan } from '../../src/volume/fuse/channel.ts';
import * as claims from '../../src/volume/kubernetes/claims/claims.suite.ts';
import { nextSteps } from '../../src/volume/kubernetes/claims/next-steps.ts';
import { checkedVolumes } from '../../src/volume/mount/volume-options.ts';
import { awaitSettingsFormat } from '../../src/volume/service/manage/settings-format.ts';
import { storedFormOf } from '../../src/volume/service/manage/settings.ts';
import type { VolumesStatus } from '../../src/volume/service/reports.ts';
import { Machines } from '../cluster/run/machines.ts';
import { untilReady, volumeCommand } from './attached-machines.ts';
import { processTests, sh } from './volume-test.ts';

interface Sample {
  /** A value other than the default, as text and as JSON. */
  readonly text: string;
  readonly value: unknown;
  /** Another valid text, and the word by which a command restores the default. */
  readonly other: string;
  readonly reset: string;
}

function sampleOf({ type, name }: VolumeSetting): Sample {
  switch (type.kind) {
    case 'patterns':
    case 'mount patterns':
      return {
        text: `${name}1,${name}2`,
        value: [`${name}1`, `${name}2`],
        other: 'b',
        reset: 'none',
      };
    case 'owner':
      return { text: '5:6', value: { uid: 5, gid: 6 }, other: '7:8', reset: 'none' };
    case 'size':
      return { text: '1GiB', value: 2 ** 30, other: '2GiB', reset: '0' };
    case 'version':
      return { text: '1.2.3', value: '1.2.3', other: '2', reset: 'none' };
    case 'choice': {
      const text = String(type.choices.at(-1));
      return { text, value: text, other: String(type.default), reset: String(type.default) };
    }
  }
}

function optionsFrom<V>(table: OptionTable<V>, given: Record<string, string>): V {
  const variables = Object.entries(given).map(
    ([flag, text]) => [variableName('', flag), text] as const,
  );
  return resolveOptions(table, {
    flags: {},
    env: Object.fromEntries(variables),
    envPrefix: '',
    file: null,
  });
}

/** Returns the settings that the controller of claims would store next, or null. */
function nextSettings(...objects: object[]): Partial<SettingValues> | null {
  const [step] = claims.factsOf(objects).flatMap((facts) => [...nextSteps(facts).values()]);
  if (step?.kind === 'create volume') return step.request.settings;
  return step?.kind === 'change volume' ? step.settings : null;
}

/** Returns a cluster whose catalog and only member have a format. */
function clusterOf(format: number): Parts {
  const agent = { until: async (holds: (catalog: object) => boolean) => holds({ format }) };
  const node = { members: [{ id: 'old' }], host: { formatOf: () => format } };
  return { agent, node } as unknown as Parts;
}

for (const row of SETTING_ROWS) {
  const { name, flag, type, format } = row;
  const { text, value, other } = sampleOf(row);

  test(`${flag}: a class gives the default and a claim overrides it, or both are refused`, () => {
    const classWith = (given: string): object =>
      claims.storageClass({ parameters: { [flag]: given } });
    const annotation = claims.annotated(flag, text);
    const expected = row.inKubernetes ? value : undefined;
    assert.deepEqual(nextSettings(claims.pending(), classWith(text))?.[name], expected);
    assert.deepEqual(nextSettings(claims.pending(annotation), classWith(other))?.[name], expected);
    assert.equal(nextSettings(claims.pending(), classWith('..')), null);
    assert.equal(nextSettings(claims.pending(claims.annotated(flag, '..'))), null);

    const whileBound = (...objects: object[]): unknown =>
      nextSettings(claims.persistent(), ...objects)?.[name];
    assert.deepEqual(whileBound(claims.bound(annotation), claims.volume()), expected);
    assert.equal(whileBound(claims.bound(), claims.volume(), classWith(text)), undefined);
    const removed = { claim: { annotated: [name] } };
    assert.deepEqual(whileBound(claims.bound(), claims.volume(removed), classWith(text)), expected);
    const reset = whileBound(claims.bound(), claims.volume(removed, { [name]: value }));
    assert.deepEqual(reset, row.inKubernetes ? type.default : undefined);
  });

  test(`${flag}: the plugin shows it, and turns its option into a flag`, async () => {
    const shop = claims.volume({ volume: 'shop', [name]: value });
    const driver = new VolumeDriver({
      clock: new ManualClock(),
      mounts: { pathOf: () => null } as unknown as VolumeDriverPorts['mounts'],
      volumes: async () => ({ list: () => [shop], find: async () => null }),
    });
    const { signal } = new AbortController();
    const call = (verb: string, body: object): Promise<unknown> =>
      driver.answer({ path: `/VolumeDriver.${verb}`, body: JSON.stringify(body), signal });
    const shown = (await call('Get', { Name: 'shop' })) as { Volume: { Status: SettingValues } };
    assert.deepEqual(shown.Volume.Status[name], value);
    const command = new RegExp(`volume create new --${flag}='?${text}'?$`);
    await assert.rejects(call('Create', { Name: 'new', Opts: { [flag]: text } }), command);
  });

  test(`${flag}: the reference has it`, () => {
    for (const page of ['options', 'volume-settings'])
      assert.match(
        readFileSync(`${ROOT}/docs/reference/${page}.md`, 'utf8'),
        new RegExp(`\`(--)?${flag}\\b`),
      );
  });

  if (format !== undefined)
    test(`${flag}: a cluster with an older member can have only the default`, async () => {
      assert.ok(format <= RELEASE_FORMAT);
      await awaitSettingsFormat(clusterOf(format), { [name]: value });
      await awaitSettingsFormat(clusterOf(format - 1), NO_VOLUME_SETTINGS);
      const refusal = new RegExp(`"${flag}": node old still runs an older release`);
      await assert.rejects(awaitSettingsFormat(clusterOf(format - 1), { [name]: value }), refusal);
    });
}

for (const row of RUN_SETTING_ROWS) {
  const { name, flag, type } = row;
  const { text, value } = sampleOf(row);

  test(`${flag}: dev passes it to run, and run to its volumes`, () => {
    assert.ok(nodeFlagsOf(optionsFrom(devOptions, { [flag]: text })).includes(`--${flag}=${text}`));
    assert.doesNotMatch(nodeFlagsOf(optionsFrom(devOptions, {})).join(), new RegExp(`--${flag}=`));

    const paths = text.split(',').map((one) => `/srv/shop/${one}`);
    const given = { [flag]: Array.isArray(value) ? paths.join() : text };
    const options = optionsFrom(runOptions, { volume: '/srv/shop', ...given });
    const volumes = checkedVolumes({ ...options, own: [] });
    const isShared = type.kind !== 'mount patterns';
    const expected = isShared ? value : [paths, value].flat();
    assert.deepEqual(volumes[0]?.settings, { ...NO_VOLUME_SETTINGS, [name]: expected });
    assert.equal(`--${flag}` in sharedOptionsOf(options, volumes, null), isShared);
    if (name !== 'exclude')
      assert.throws(() => checkOptionConflicts(optionsFrom(runOptions, given)), /needs --volume/);
  });
}

test('a volume without settings is stored as release 0.7 stores it', () => {
  const attached = { exclude: [], cache: [], acceptLocal: [] };
  assert.deepEqual(storedFormOf(NO_VOLUME_SETTINGS), { attached });
});

processTests(import.meta.filename)(
  'a node keeps all settings, and gives them to a mount',
  async () => {
    await using machines = await Machines.make(1);
    const home = machines.path(0);
    const url = machines.url(0);
    const archive = `file://${await sh(home, 'mkdir archive; realpath archive')}`;
    const node = machines.start(0, ['--archive', archive], null);
    await untilReady(machines, 0);
    const volume = async (...words: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runAndListen(['volume', ...words, '--url', url]);
      assert.equal(code, 0, stderr);
      return stdout;
    };
    const assertHas = async (name: string, expected: object): Promise<void> => {
      const { volumes } = JSON.parse(await volume('list', '--json')) as VolumesStatus;
      const found = must(
        volumes.find((one) => one.volume === name),
        () => `No volume ${name}`,
      );
      assert.deepEqual(completeSettings(found), expected);
    };
    const post = async (fields: object): Promise<number> => {
      const body = JSON.stringify({ volume: 'plain', ...fields });
      const headers = { 'content-type': 'application/json' };
      return (await fetch(`${url}/volumes/set`, { method: 'POST', body, headers })).status;
    };
    const flags = SETTING_ROWS.map((row) => `--${row.flag}=${sampleOf(row).text}`);
    const resets = SETTING_ROWS.map((row) => `--${row.flag}=${sampleOf(row).reset}`);
    const all = Object.fromEntries(SETTING_ROWS.map((row) => [row.name, sampleOf(row).value]));

    await volume('create', 'shop', ...flags);
    await assertHas('shop', all);
    await volume('fork', 'shop', 'plain', ...resets);
    await assertHas('plain', NO_VOLUME_SETTINGS);
    for (const row of SETTING_ROWS) {
      const { text, value } = sampleOf(row);
      await volume('set', 'plain', `--${row.flag}=${text}`);
      assert.equal(await post({ [row.name]: true }), 400);
      await assertHas('plain', { ...NO_VOLUME_SETTINGS, [row.name]: value });
      const cell = row.type.kind === 'size' ? '1.0 GiB' : text;
      assert.match(await volume('list'), new RegExp(`^plain .* ${cell}`, 'm'));
      assert.equal(await post({ [row.name]: null }), 200);
      await assertHas('plain', NO_VOLUME_SETTINGS);
    }

    // A restore takes back the files, and not the settings.
    const before = new Date().toISOString();
    await volume('drop', 'shop');
    await volume('undrop', 'shop');
    await volume('fork', 'shop', 'copy');
    await volume('set', 'plain', ...flags);
    await volume('restore', 'plain', '--at', before);
    await assertHas('plain', all);

    node.signal('SIGTERM');
    await node.ended();
    await sh(home, 'rm -r quorlite-data');
    machines.start(0, ['--restore-from', archive], null);
    await untilReady(machines, 0);
    for (const name of ['shop', 'copy', 'plain']) await assertHas(name, all);

    // The last argument of a mount's process is its plan.
    const show = String.raw`cat /proc/[0-9]*/cmdline | tr '\0' '\n' | grep -m1 '^{.*"volumes":'`;
    const words = ['mount', 'copy', 'mount', '--app-version=1.2.3', '--', 'sh', '-c', show];
    await using command = volumeCommand(machines, 0, words);
    const { code, stdout, stderr } = await command.ended();
    assert.equal(code, 0, stderr);
    assert.deepEqual((JSON.parse(stdout) as MountPlan).volumes[0]?.settings, all);
  },
);
