/**
 * The outside programs and the files of /proc that quorlite uses; see docs/reference/system.md.
 * Each has a shell command that checks the options or the format that quorlite relies on. The
 * commands run as root, in a folder with the file `f` and the directory `d`.
 */

/** The programs. A platform of the acceptance test has no others. */
export const PROGRAM_CHECKS: Readonly<Record<string, string>> = {
  bash: `bash --norc -p -c 'ulimit -S -x 7; read -r -t 1 _ < f'`,
  cat: 'test "$(cat f)" = text',
  chmod: 'chmod -R u+rwX d',
  chown: 'chown 1:2 f; test "$(stat -c %u:%g f)" = 1:2',
  cp: 'cp -a d e; test -d e',
  cut: 'test "$(echo a:b:c | cut -d : -f 3)" = c',
  dd: 'dd iflag=nocache count=0 < f',
  dirname: 'test "$(dirname -- d/f)" = d',
  env: 'env -- a.b=c env | grep -qFx a.b=c',
  findmnt: 'test "$(findmnt -nfo TARGET -T /proc/self)" = /proc',
  fusermount3: 'fusermount3 -V',
  getent: 'getent passwd 0 | grep -q ^root:; getent group no-such-group || test $? = 2',
  getfattr: 'getfattr -h -d -m - -e hex --absolute-names -- f',
  grep: 'grep -qFxf f f; grep -asv other f; grep -qE "^[[:space:]]*text" f',
  groupadd: 'groupadd --gid 1 --help',
  hostname: `test "$(unshare -u sh -c 'hostname shop && hostname')" = shop`,
  id: 'test "$(id -u root):$(id -g root)" = 0:0',
  install: 'cat f | install -D -o root -m 400 /dev/stdin e/f; test "$(cat e/f)" = text',
  journalctl: 'journalctl --version',
  ls: 'ls -A d; ls -ndU --quoting-style=escape -- f',
  mkdir: 'mkdir -p d/e/f',
  mktemp: 'rmdir "$(mktemp -d)"',
  mount: `mount -n -t tmpfs -o size=64k,mode=555 named d; mount -n -o remount,ro d
    mkdir e; mount -n -o bind d e; grep -q "$PWD/e ro.* tmpfs named " /proc/self/mountinfo
    mount -n -o remount,bind,nosuid,nodev,noatime,ro,noexec e; umount -l d e`,
  mv: 'mv -f f g',
  nsenter: 'nsenter -t $$ -u -- true; nsenter --user --mount --preserve-credentials --version',
  perl: `perl -e 'use Socket'`,
  ps: 'ps -o state= -p $$',
  rm: 'rm -rf d',
  rmdir: 'rmdir d',
  sed: `test "$(sed -n 's/x.*//p' f)" = te`,
  setfattr: `printf '# file: f\\nuser.a=0x01\\n' | setfattr -h --restore=-
    setfattr -x user.a -- f`,
  setpriv: 'test "$(setpriv --reuid=1 --regid=1 --clear-groups --inh-caps=-all -- id -u)" = 1',
  sh: `{ ulimit -S -x 7 || ulimit -S -w 7; }; grep -q '^Max file locks  *7 ' /proc/self/limits`,
  sha256sum: 'sha256sum f > sums; sha256sum --status -c sums',
  sleep: 'sleep 0.01',
  sort: `printf '0.9\\n0.10\\n' | sort -CV`,
  stat: `stat --cached=never -c %Y d || stat -f d; stat -f -c '%S %b %a %c %d' d`,
  sync: 'sync f; sync d; sync -d f; sync -d d; sync -f d',
  systemctl: 'systemctl --value --property=MainPID --now --quiet --version',
  'systemd-notify': 'systemd-notify --version',
  test: 'env test -r f',
  timedatectl: 'timedatectl --property=NTPSynchronized --version',
  timeout: 'timeout -s KILL 60 true',
  true: 'env true',
  umount: 'mount -t tmpfs none d; umount -l d; rmdir d',
  uname: 'uname -m',
  unshare: 'unshare --map-current-user --mount --propagation slave --keep-caps -u true',
  useradd: 'useradd --system --user-group --home-dir /d --shell /bin/sh --help',
  xargs: `test "$(printf 'f\\0' | xargs -0 cat --)" = text`,
};

/** The files, by their names in /proc or /proc/PID. They depend only on the kernel. */
export const PROC_CHECKS: Readonly<Record<string, string>> = {
  cgroup: `grep -qE '^[0-9]+:[^:]*:/' /proc/self/cgroup`,
  cmdline: 'grep -aq word /proc/self/cmdline',
  environ: 'A=word grep -aq A=word /proc/self/environ',
  exe: 'test -x /proc/self/exe',
  fd: 'test "$(cat /proc/self/fd/3/f 3< .)" = text',
  fdinfo: `test "$(grep -cE '^(flags|mnt_id):' /proc/self/fdinfo/0)" = 2`,
  limits: `test "$(grep -cE '^Max (open files|file locks|resident) ' /proc/self/limits)" = 3`,
  locks: 'cat /proc/locks',
  map_files: 'test -d /proc/self/map_files',
  maps: `grep -qE '^[0-9a-f-]+ r..p [0-9a-f]+ [0-9a-f:]+ [0-9]+ ' /proc/self/maps`,
  mountinfo: `grep -qE '^[0-9]+ [0-9]+ [0-9]+:[0-9]+ / /proc r[ow].* - proc ' /proc/self/mountinfo`,
  net: `grep -q 'local_address.* uid .* inode' /proc/net/tcp; grep -q 'Inode Path' /proc/net/unix`,
  ns: 'for one in pid user uts; do test -L /proc/self/ns/$one; done',
  root: 'test -L /proc/self/root',
  stat: `grep -q '^[0-9]* (grep) R ' /proc/self/stat`,
  statm: `grep -qE '^([0-9]+ ){6}[0-9]+$' /proc/self/statm`,
  status: `test "$(grep -cE '^(Umask|State|PPid|Uid|CapEff|RssAnon):' /proc/self/status)" = 6`,
  task: 'cat /proc/$$/task/$$/wchan',
};

/** Returns a script that runs checks, and prints the names of those that fail. */
export function checkingScript(checks: Readonly<Record<string, string>>): string {
  const lines = Object.entries(checks).map(([name, command]) => {
    const quoted = `'${command.replaceAll("'", String.raw`'\''`)}'`;
    const prepare = 'cd "$(mktemp -d)"; echo text > f; mkdir d';
    return `(${prepare}; sh -ec ${quoted} >&2) || echo ${name}`;
  });
  return lines.join('\n');
}
