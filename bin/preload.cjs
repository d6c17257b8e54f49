// `quorlite run` makes every Node process of its command load this file first. That may be any
// version of Node, so use only Node 12 syntax.

const hasHooks = typeof require('module').registerHooks === 'function';
const [major, minor] = process.versions.node.split('.').map(Number);
const tooOld = `it runs on Node ${process.versions.node}, and needs 22.15, 23.5 or newer`;

// Tools such as Turborepo drop all variables but NODE_OPTIONS, so that has a copy of ours.
const carried = /--conditions[= ]"?quorlite-([\da-f]+)/.exec(process.env.NODE_OPTIONS || '');
if (carried) Object.assign(process.env, JSON.parse(Buffer.from(carried[1], 'hex').toString()));

if (hasHooks) {
  // The thread of `module.register` runs only loaders, and fails with a hook on Node 22.
  if (!require('worker_threads').isInternalThread) require(process.env.QUORLITE_HOOK);
}
// These versions have node:sqlite, but no way to replace it.
else if (major > 22 || (major === 22 && minor >= 5))
  throw new Error(`quorlite run cannot replicate this process: ${tooOld}`);

// A driver that the hook has not replaced would write to a file on this machine only.
const dlopen = process.dlopen.bind(process);
process.dlopen = function guarded(module, file, ...rest) {
  if (/better[-_]sqlite3/.test(file) && !process[Symbol.for('quorlite.allowsAddon')]) {
    const bundled = 'its code is in a bundle, or is a fork. Import better-sqlite3 as a package';
    throw new Error(`quorlite run cannot replace ${file}: ${hasHooks ? bundled : tooOld}`);
  }
  if (/node_sqlite3|[\\/]@libsql[\\/]/.test(file))
    process.emitWarning(`quorlite run does not replicate what is written through ${file}`);
  return dlopen(module, file, ...rest);
};
