import { STARVED } from '../../starvation.ts';

const RENEW =
  'Replace the file; no restart is needed. If `quorlite init` made it, use `quorlite init --renew`';

/** The problems of a node's disk, clock, credentials and identity. */
export const MACHINE_PROBLEMS = {
  'disk-full': {
    level: 'error',
    check: 'space',
    title: 'The disk is full: writes are refused until there is space',
    remedy: 'Free some space',
    ends: { by: 'cause', when: 'there is space again' },
    page: 'runbook/QuorliteDiskFull.md',
  },
  'space-low': {
    level: 'warning',
    check: 'space',
    title: 'Less than 1 GiB of the disk is free',
    remedy: 'Enlarge the disk or remove other files. A node with a full disk rejects writes',
    ends: { by: 'cause', when: '1 GiB is free' },
    follows: { here: ['disk-full', 'at-risk'], isTold: true },
  },
  'disk-sick': {
    level: 'error',
    check: 'sync',
    title: 'The disk hangs or is far slower than the others: handing over',
    remedy: 'Check the disk, or replace the node',
    ends: { by: 'cause', when: 'the disk keeps up with the others' },
    page: 'runbook/QuorliteDiskSick.md',
  },
  'disk-slow': {
    level: 'warning',
    check: 'disk',
    title: 'Syncs of the disk are slow',
    remedy: 'Put --data on a local SSD',
    ends: { by: 'cause', when: 'the syncs of a minute take at most 25 ms on average' },
    patienceMs: 600_000,
    follows: { here: ['disk-sick'] },
  },
  starved: {
    level: 'warning',
    check: 'processor',
    title: STARVED.message,
    remedy: STARVED.remedy,
    ends: { by: 'cause', when: "the node's timers are on time again" },
    page: 'slow-disks.md',
  },
  'clock-wrong': {
    level: 'warning',
    check: 'clock',
    title: 'The clock of this node differs from those of the others',
    remedy: 'Synchronize the clocks with NTP',
    ends: { by: 'cause', when: 'the clocks agree within 2 s' },
    page: 'runbook/QuorliteClockWrong.md',
  },
  'clock-differs': {
    level: 'warning',
    check: 'clock',
    title: "A node's clock differs from that of the machine that checks it",
    remedy: 'Synchronize the clocks of both machines with NTP',
    ends: { by: 'cause', when: 'the clocks agree within 1 s' },
    follows: { here: ['clock-wrong'] },
    isSeenByClient: true,
  },
  'clock-jumped': {
    level: 'warning',
    check: 'clock',
    title: "The node has seen the cluster's time jump back",
    remedy: 'Restore moments near the jump by their log index',
    ends: { by: 'cause', when: 'a day has passed, or the node restarts' },
    page: 'runbook/QuorliteClockWrong.md',
  },
  'certificate-expiring': {
    level: 'warning',
    check: 'certificate',
    title: 'A certificate expires soon',
    remedy: RENEW,
    ends: { by: 'cause', when: 'the certificate is valid for 14 more days, and its CA for 60' },
    page: 'runbook/QuorliteCertificateExpires.md',
  },
  'certificate-expired': {
    level: 'error',
    check: 'certificate',
    title: 'A certificate has expired; new connections fail',
    remedy: RENEW,
    ends: { by: 'cause', when: 'the file is replaced' },
    page: 'runbook/QuorliteCertificateExpires.md',
  },
  'several-secrets': {
    level: 'warning',
    check: 'secret',
    title: 'The node accepts several cluster secrets',
    remedy: 'Remove the old secret once all nodes have the new one',
    ends: { by: 'cause', when: 'one secret is left' },
    page: 'tls.md',
  },
} as const;
