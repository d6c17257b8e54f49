/**
 * The extended attributes of real files. Node has no calls for them, so this runs `getfattr` and
 * `setfattr`. Names travel through `xargs`, because an argument from Node must be UTF-8.
 */

import { spawn } from 'node:child_process';
import { buffer } from 'node:stream/consumers';

import { QuorliteError } from '../../base/pure/errors.ts';
import { SYSTEM_ENVIRONMENT } from '../../base/system/system-programs.ts';
import {
  ACCESS_ACL,
  aclsFirst,
  DEFAULT_ACL,
  isAcl,
  NO_XATTRS,
  type Xattrs,
} from '../core/xattrs.ts';

/** How many files get their attributes at once. Those are in memory together. */
export const XATTR_BATCH_FILES = 500;

/** What a file has. Without `getfattr`, `ls` may still tell whether it has an ACL. */
export type FoundXattrs = Xattrs | 'has an ACL' | 'may have an ACL';

interface ToolResult {
  readonly isSuccess: boolean;
  readonly output: string;
  readonly errors: string;
}

const NUL = Buffer.of(0);

const DUMP = ['getfattr', '-h', '-d', '-m', '-', '-e', 'hex', '--absolute-names', '--'];

/** Marks an ACL with "+". BusyBox's `ls` does not, and fails on the long option. */
const LIST = ['ls', '-ndU', '--quoting-style=escape', '--'];

/** Each machine's own policy gives these labels. */
const MACHINE_LABELS: ReadonlySet<string> = new Set(['security.selinux', 'security.evm']);

/** Whether `getfattr` is installed. Without it, only the presence of an ACL is noticed. */
export async function canReadXattrs(): Promise<boolean> {
  return (await runOnFiles(['getfattr', '--version'], [])).isSuccess;
}

/** Returns what each file has. It follows no link. @throws {QuorliteError} `configuration` */
export async function readXattrs(files: readonly Buffer[]): Promise<FoundXattrs[]> {
  if (process.platform !== 'linux' || files.length === 0) return files.map(() => NO_XATTRS);
  const { isSuccess, output, errors } = await runOnFiles(DUMP, files);
  if (!isSuccess) {
    if (!(await canReadXattrs())) return await findAcls(files);
    const lines = errors.trimEnd().split('\n');
    const failure = lines.find((line) => !/not supported$/i.test(line));
    if (failure !== undefined)
      throw new QuorliteError('configuration', `Cannot read extended attributes: ${failure}`);
  }
  const found = parseDump(output);
  return files.map((file) => found.get(file.toString('latin1')) ?? NO_XATTRS);
}

/** Sets attributes as far as the disk, the user's rights and the installed programs allow. */
export async function tryWriteXattrs(files: ReadonlyMap<Buffer, Xattrs>): Promise<void> {
  if (files.size === 0) return;
  let dump = '';
  for (const [file, xattrs] of files) {
    dump += `# file: ${quote(file.toString('latin1'))}\n`;
    for (const [name, value] of aclsFirst(xattrs)) {
      const encoded = value.length === 0 ? '""' : `0x${Buffer.from(value).toString('hex')}`;
      dump += `${quote(name)}=${encoded}\n`;
    }
    dump += '\n';
  }
  await runTool('setfattr', ['-h', '--restore=-'], Buffer.from(dump));
}

/** Removes the ACLs of a directory, such as inherited ones. Returns whether it surely has none. */
export async function removeAcls(directory: Buffer): Promise<boolean> {
  const hasNone = async (): Promise<boolean> =>
    (await readXattrs([directory])).every(
      (one) => typeof one !== 'string' && !one.keys().some(isAcl),
    );
  if (await hasNone()) return true;
  for (const name of [ACCESS_ACL, DEFAULT_ACL])
    await runOnFiles(['setfattr', '-x', name, '--'], [directory]);
  return await hasNone();
}

async function findAcls(files: readonly Buffer[]): Promise<FoundXattrs[]> {
  const { isSuccess, output } = await runOnFiles(LIST, files);
  const lines = output.split('\n').slice(0, -1);
  if (!isSuccess || lines.length !== files.length) return files.map(() => 'may have an ACL');
  return lines.map((line) => (/^\S{10}[ .]/.test(line) ? NO_XATTRS : 'has an ACL'));
}

function parseDump(dump: string): Map<string, Xattrs> {
  const files = new Map<string, Xattrs>();
  for (const block of dump.split('\n\n')) {
    const [title = '', ...lines] = block.split('\n');
    const xattrs = new Map<string, Uint8Array>();
    for (const line of lines) {
      const [name = '', value = ''] = line.split('=');
      if (!MACHINE_LABELS.has(name))
        xattrs.set(unquote(name), new Uint8Array(Buffer.from(value.slice('0x'.length), 'hex')));
    }
    files.set(unquote(title.slice('# file: '.length)), xattrs);
  }
  return files;
}

function quote(text: string): string {
  return text.replaceAll(
    /[^\w./]/g,
    (one) => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
}

function unquote(text: string): string {
  return text.replaceAll(/\\([0-7]{3}|\\)/g, (_all, code: string) =>
    code === '\\' ? code : String.fromCharCode(Number.parseInt(code, 8)),
  );
}

function runOnFiles(words: readonly string[], files: readonly Buffer[]): Promise<ToolResult> {
  const names = Buffer.concat(files.flatMap((file) => [file, NUL]));
  return runTool('xargs', ['-0', ...words], names);
}

/** A program that cannot be started counts as one that has failed. */
async function runTool(
  program: string,
  words: readonly string[],
  input: Buffer,
): Promise<ToolResult> {
  const child = spawn(program, words, { env: SYSTEM_ENVIRONMENT });
  const ended = new Promise((resolve) => child.once('error', resolve).once('close', resolve));
  // The exit code reports a program that has not read its input.
  child.stdin.on('error', () => {}).end(input);
  const [output, errors] = await Promise.all([buffer(child.stdout), buffer(child.stderr)]);
  return {
    isSuccess: (await ended) === 0,
    output: output.toString('latin1'),
    errors: errors.toString(),
  };
}
