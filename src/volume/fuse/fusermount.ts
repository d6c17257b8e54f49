/**
 * Mounts without root and without a user namespace, through the set-user-ID program fusermount3.
 * That returns the descriptor of /dev/fuse over a socket, and Node can receive only sockets there.
 * So Perl, which every Debian and Ubuntu has, receives it, and then becomes the mount's process.
 */

import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { MOUNT_FLAGS } from './device.ts';

/** The number of the system call recvmsg(2), which Perl has no function for. */
const RECVMSG: Readonly<Record<string, number>> = { x64: 47, arm64: 212, riscv64: 212 };

/**
 * Takes that number, the options and the folder of each mount, `--`, and a command. fusermount3
 * demands a writable folder, so a covered one is writable for a moment. The packed values are the
 * structures iovec, msghdr and cmsghdr of a 64-bit system.
 *
 * The sockets stay open, so that the descriptors have no gap. Node marks them close-on-exec only up
 * to a gap, and a child that has /dev/fuse open can wait for a killed mount for ever.
 */
const SCRIPT = String.raw`
use Socket;
$^F = 1024;
my $recvmsg = shift or die "this processor is not supported\n";
while ((my $options = shift) ne '--') {
  my $path = shift;
  socketpair(my $ours, my $theirs, AF_UNIX, SOCK_STREAM, 0) or die "socketpair: $!\n";
  open(my $folder, '<', $path) or die "$path: $!\n";
  my $mode = (stat $folder)[2] & 07777;
  local $ENV{_FUSE_COMMFD} = fileno $theirs;
  chmod $mode | 0200, $folder;
  my $status = system 'fusermount3', '-o', $options, '--', $path;
  chmod $mode, $folder;
  exit 1 if $status;
  close $theirs;
  my $byte = pack 'x1';
  my $control = pack 'x24';
  my $vector = pack 'P Q', $byte, 1;
  my $message = pack 'x16 P Q P Q x8', $vector, 1, $control, 24;
  syscall($recvmsg + 0, fileno $ours, $message, 0) == 1 or die "recvmsg: $!\n";
  my $device = unpack 'x16 i', $control or die "fusermount3 has sent no descriptor\n";
  push @devices, $device;
  push @sockets, $ours;
}
$ENV{QUORLITE_FUSE_DEVICES} = "@devices";
exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n"`;

/** Returns the words that mount folders, and then start a program with their descriptors. */
export function fusermounting(
  volumes: readonly { readonly name: string; readonly path: string }[],
  mark: string,
): string[] {
  const flags = mayAllowOthers() ? `allow_other,${MOUNT_FLAGS}` : MOUNT_FLAGS;
  const mounts = volumes.flatMap(({ name, path }) => [
    `fsname=quorlite:${name}:${mark},${flags}`,
    path,
  ]);
  const perl = ['env', 'PERL_BADLANG=0', 'PERL5OPT=', 'perl', '-e', SCRIPT];
  return [...perl, String(RECVMSG[process.arch] ?? 0), ...mounts, '--'];
}

/** In that program, returns the descriptor of one of the mounts. */
export function receivedDevice(index: number): number {
  const descriptor = process.env['QUORLITE_FUSE_DEVICES']?.split(' ')[index];
  return Number(must(descriptor, () => `Mount ${index} has no descriptor`));
}

/** Whether other users, root among them, may use a mount of this user. */
function mayAllowOthers(): boolean {
  try {
    return /^\s*user_allow_other[ \t]*(?:#.*)?\n/m.test(fs.readFileSync('/etc/fuse.conf', 'utf8'));
  } catch {
    // The file is optional, and some systems let only root read it.
    return false;
  }
}
