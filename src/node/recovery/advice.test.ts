// Tier: long

/** Follows what `status`, `cluster remove` and `recover` say, from each state of three nodes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import { NO_PREFERENCE } from '../../cluster/databases/recovery-plan.ts';
import type { LogCopy, NodeLogs } from '../../cluster/local/node-logs.ts';
import { redundancyProblemsOf } from '../../cluster/redundancy/advice.ts';
import { at, reportOf, SILENT, witnessAt } from '../../cluster/redundancy/facts.suite.ts';
import { removalObstacleOf } from '../../cluster/redundancy/removal-rules.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import type { Member } from '../../replication/raft/config.ts';
import { decideRecovery, givenUpBy, type OtherMember } from './decision.ts';

const FACTS = {
  current: at(9),
  behind: at(3),
  damaged: at(9, { damage: 1 }),
  lost: at(0, { isRecovering: true, hasState: false }),
  keeps: witnessAt(9, { after: 3 }),
  gap: witnessAt(9, { after: 7, hasGivenUp: true }),
};

type Holding = keyof typeof FACTS;

/** The witness always has room for the database `small`, and may lack it for `large`. */
const DATABASES = ['catalog', 'small', 'large'] as const;

interface Machine extends Record<(typeof DATABASES)[number], Holding> {
  readonly id: string;
  power: 'on' | 'off' | 'gone';
}

function machinesOf(id: string): Machine[] {
  const holdings: Holding[] =
    id === 'w' ? ['keeps', 'gap', 'lost'] : ['current', 'behind', 'damaged', 'lost'];
  return (['on', 'off', 'gone'] as const).flatMap((power) =>
    holdings.map((large): Machine => {
      const catalog = large === 'behind' ? 'behind' : 'current';
      return { id, power, catalog, small: id === 'w' ? 'keeps' : catalog, large };
    }),
  );
}

class Site {
  machines: Machine[];
  readonly said: string[] = [];

  constructor(machines: readonly Machine[]) {
    this.machines = machines.map((one) => ({ ...one }));
  }

  get running(): Machine[] {
    return this.machines.filter(({ power }) => power === 'on');
  }

  /** Whether `some` machines would elect a leader that has all entries. */
  works(name: (typeof DATABASES)[number], some: readonly Machine[]): boolean {
    const held = some.map((one) => one[name]).filter((one) => one !== 'lost');
    const isHandedOver = held.includes('keeps') && held.includes('behind');
    const hasAll = held.includes('current') || held.includes('damaged') || isHandedOver;
    return hasAll && 2 * held.length > this.machines.length;
  }

  /** Does what the running nodes do by themselves. */
  wait(): void {
    for (const name of DATABASES.filter((one) => this.works(one, this.running))) {
      const held = this.running.map((one) => one[name]);
      const best = held.includes('damaged') && !held.includes('current') ? 'damaged' : 'current';
      for (const one of this.running) {
        if (one.id !== 'w' || name === 'catalog') one[name] = best;
        else if (this.running.length === this.machines.length) one[name] = 'keeps';
        else if (one[name] === 'lost') one[name] = 'gap';
      }
    }
  }

  status(): RedundancyReport {
    const factsOf = (name: (typeof DATABASES)[number]) =>
      Object.fromEntries(
        this.machines.map((one) => [one.id, one.power === 'on' ? FACTS[one[name]] : SILENT]),
      );
    return reportOf(Object.fromEntries(DATABASES.map((name) => [name, factsOf(name)])));
  }

  remove(id: string, acceptsLoss: boolean): void {
    const obstacle = removalObstacleOf(this.status(), id, acceptsLoss);
    if (obstacle !== null) return this.follow(obstacle.text, id);
    assert.ok(
      DATABASES.every((name) => this.works(name, this.running)),
      'A removal cannot end',
    );
    this.machines = this.machines.filter((one) => one.id !== id);
  }

  recover(machine: Machine): void {
    const own = this.#logsOf(machine);
    const others = this.machines
      .filter((one) => one !== machine)
      .map((one): OtherMember =>
        one.power === 'on'
          ? { id: one.id, kind: 'survivor', logs: this.#logsOf(one) }
          : { id: one.id, kind: 'silent' },
      );
    const noArchive = {
      comparison: null,
      preference: NO_PREFERENCE,
      isArchiveGrowing: false,
      successor: null,
      isArchiveUnreadable: false,
      earlier: 'optional',
    } as const;
    const decision = decideRecovery({
      ...noArchive,
      own,
      others,
      isBareWitness: false,
      acceptsLoss: false,
    });
    if (decision.kind === 'refuse') return this.follow(decision.text, machine.id);
    for (const name of DATABASES.filter((one) => machine[one] === 'behind')) {
      assert.ok(!this.works(name, this.running), `A recovery throws ${name} away`);
      const isKnown = this.running.some((one) => one[name] !== 'behind' && one[name] !== 'lost');
      if (isKnown)
        assert.ok(givenUpBy(own, others).includes(name), `The loss of ${name} is silent`);
    }
    this.machines = [{ ...machine, catalog: 'current', small: 'current', large: 'current' }];
  }

  /** Does the first thing that `text` advises and that is possible. It concerns the node `it`. */
  follow(text: string, it: string): void {
    assert.ok(this.said.push(text) < 12, `A dead end:\n${this.said.join('\n')}`);
    const lists = [...text.replace('Start it', `Start ${it}`).matchAll(/Start (\w\b(?:, \w\b)*)/g)];
    const named = this.machines.filter(({ id }) => lists.some(([, ids]) => ids?.includes(id)));
    const stopped = named.filter(({ power }) => power === 'off');
    const newer = this.machines.find(({ id }) => text.endsWith(`quorlite recover on ${id}`));
    const survivor = this.running.find(({ id }) => id !== 'w');
    if (stopped.length > 0) for (const one of stopped) one.power = 'on';
    else if (newer !== undefined) this.recover(newer);
    else if (text.includes('run "quorlite recover"')) this.recover(must(survivor, () => text));
    else if (text.includes('--accept-loss')) this.remove(it, true);
    else if (/cannot serve .* stop the others first/.test(text)) this.#recoverAlone(it);
    else if (text.includes('restore or delete'))
      for (const one of this.machines) this.#restore(one);
    else if (named[0] !== undefined) this.remove(named[0].id, false);
    else this.wait();
  }

  #restore(machine: Machine): void {
    if (machine.large === 'damaged') machine.large = 'current';
  }

  #recoverAlone(id: string): void {
    for (const one of this.running) if (one.id !== id) one.power = 'off';
    this.recover(must(this.running[0], () => `${id} does not run`));
  }

  #logsOf(machine: Machine): NodeLogs {
    const voters = this.machines.map(({ id }) => id);
    const members = voters.map(
      (id) => ({ id, incarnation: id, role: id === 'w' ? 'witness' : 'voter' }) as Member,
    );
    const copies = DATABASES.map((name): LogCopy => {
      const copy = must(FACTS[machine[name]].copy, () => 'No facts');
      return { ...copy, name, lastWrite: copy.end };
    });
    const { id } = machine;
    const config = { ...EMPTY_CONFIG, voters, members };
    const ends = copies.map(({ end }) => end);
    return {
      id,
      incarnation: id,
      cluster: 'c',
      config,
      isWitness: id === 'w',
      lastWriteMs: 0,
      ends,
      copies,
    };
  }
}

/** A majority has acknowledged each write, a node can be asked, and one with data is left. */
function isPossible(machines: readonly Machine[]): boolean {
  return (
    machines.filter(({ large }) => large === 'behind').length <= 1 &&
    machines.some(({ power }) => power === 'on') &&
    machines.some(({ id, power }) => id !== 'w' && power !== 'gone')
  );
}

const FIRST_COMMANDS: Readonly<Record<string, (site: Site) => void>> = {
  status: () => {},
  'cluster remove a': (site) => site.remove('a', false),
  'cluster remove of the third node': (site) => site.remove(String(site.machines[2]?.id), false),
  recover: (site) => {
    for (const one of site.running.filter(({ id }) => id === 'a')) site.recover(one);
  },
};

for (const third of ['c', 'w']) {
  const states = machinesOf('a')
    .flatMap((a) => machinesOf('b').flatMap((b) => machinesOf(third).map((c) => [a, b, c])))
    .filter(isPossible);
  for (const [command, run] of Object.entries(FIRST_COMMANDS)) {
    test(`the advice after ${command} heals ${states.length} states of a, b and ${third}`, () => {
      for (const state of states) {
        const site = new Site(state);
        site.said.push(JSON.stringify(state));
        run(site);
        for (;;) {
          const [problem] = redundancyProblemsOf(site.status());
          if (problem === undefined) break;
          site.follow(problem.remedy, '');
        }
        assert.ok(
          DATABASES.every((name) => site.works(name, site.running)),
          site.said.join('\n'),
        );
      }
    });
  }
}
