import type { NodeJournal } from '../../src/replication/host/node-ports.ts';
import type { Machine, SnapshotView } from '../../src/replication/replica/machine.ts';
import type { Executions } from './executions.ts';
import type { Participant } from './participant.ts';

/** Wraps a journal so that the invariant checkers see each write start and become durable. */
export function watchJournal(
  participants: readonly Participant[],
  journal: NodeJournal,
): NodeJournal {
  return {
    damaged: (group, reason, done) => {
      journal.damaged(group, reason, done);
    },
    healed: (group, done) => {
      journal.healed(group, done);
    },
    forget: (group, done) => {
      journal.forget(group, done);
    },
    append: (group, write, done) => {
      const participant = participants.find((one) => one.group.id === group);
      if (participant === undefined) {
        // The simulator does not check this group, so pass the write straight to the journal.
        journal.append(group, write, done);
        return;
      }
      const { watch } = participant.group;
      watch.onWrite(participant, write);
      journal.append(group, write, () => {
        watch.onDurable(participant, write);
        done();
      });
    },
    flush: () => {
      journal.flush();
    },
  };
}

/**
 * Wraps a state machine so that the invariant checks see each log entry that it applies, and the
 * client operations in that entry.
 */
export function watchMachine(
  participant: Participant,
  machine: Machine,
  executions: Executions,
): Machine {
  const { watch } = participant.group;
  return {
    get applied() {
      return machine.applied;
    },
    get digest() {
      return machine.digest;
    },
    get hasChanges() {
      return machine.hasChanges;
    },
    get onFatal() {
      return machine.onFatal;
    },
    set onFatal(report: (error: Error) => void) {
      machine.onFatal = report;
    },
    get onDamaged() {
      return machine.onDamaged;
    },
    set onDamaged(report: () => void) {
      machine.onDamaged = () => {
        watch.onDamaged(participant);
        report();
      };
    },
    finish: () => machine.finish(),
    added: (index, data) => {
      const together = executions.added(index, participant.replica?.core.currentTerm ?? 0);
      if (together > 1) watch.count('commandsTogether');
      machine.added(index, data);
    },
    follow: () => {
      executions.drop();
      machine.follow();
    },
    apply: (entries, through) => {
      const before = machine.digest;
      const isWhole = machine.apply(entries, through);
      if (isWhole) watch.onApply(participant, { entries, through, before, digest: machine.digest });
      return isWhole;
    },
    persist: (done) => machine.persist(done),
    snapshot: (path, done) => {
      machine.snapshot(path, (outcome) => {
        if (outcome.ok) watch.count('snapshotsSent');
        done(outcome);
      });
    },
    viewSnapshot: (done) => viewCounted(participant, machine, done),
    restore: (path, done) => {
      machine.restore(path, (applied) => {
        watch.onReplaced(participant, applied);
        done(applied);
      });
    },
    close: () => machine.close(),
  };
}

function viewCounted(
  { group }: Participant,
  machine: Machine,
  done: (view: SnapshotView | null) => void,
): void {
  if (machine.viewSnapshot === undefined) done(null);
  else
    machine.viewSnapshot((view) => {
      if (view !== null) group.watch.count('snapshotsSent');
      done(view);
    });
}
