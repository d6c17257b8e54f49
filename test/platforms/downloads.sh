# Functions that fill the folder ~/.cache/quorlite/platforms, and install nothing on the machine.
# They need Debian's apt and keys. The folder is safe to delete.

source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/release/debian.sh"
source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/release/installing.sh"

mkdir -p "$HOME/.cache/quorlite/platforms"
cd "$HOME/.cache/quorlite/platforms"

# unpack_node PACKAGE: writes the program `node` of that npm package.
unpack_node() {
  local tarball
  tarball=$(npm pack --silent "$1")
  tar -xf "$tarball" --strip-components=2 package/bin/node
  rm "$tarball"
}
