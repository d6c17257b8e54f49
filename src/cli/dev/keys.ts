import { readFileSync } from 'node:fs';
import { emitKeypressEvents, type Key } from 'node:readline';

/**
 * Calls the action of each key that is pressed, until disposal. Ctrl-C stays SIGINT. Returns null
 * unless this process is in the foreground of a terminal: reading would stop a background job.
 */
export function listenForKeys(actions: ReadonlyMap<string, () => void>): Disposable | null {
  const { stdin } = process;
  if (!stdin.isTTY || !isForeground()) return null;
  const onKey = (_text: unknown, { name, ctrl }: Key): void => {
    if (ctrl === true && name === 'c') process.kill(process.pid, 'SIGINT');
    else if (ctrl !== true && name !== undefined) actions.get(name)?.();
  };
  emitKeypressEvents(stdin);
  // A terminal that was closed fails all calls. It also sends SIGHUP, which stops the nodes.
  stdin.on('error', () => {});
  stdin.setRawMode(true).on('keypress', onKey);
  return { [Symbol.dispose]: () => void stdin.off('keypress', onKey).setRawMode(false).pause() };
}

/** Compares the fields pgrp and tpgid of proc_pid_stat(5). */
function isForeground(): boolean {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [, , , group, , , foregroundGroup] = stat.slice(stat.lastIndexOf(')')).split(' ');
  return group === foregroundGroup;
}
