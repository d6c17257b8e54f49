# Functions that fill the folder ~/.cache/quorlite/platforms, and install nothing on the machine.
# They need Debian's apt and keys. The folder is safe to delete.

source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/release/debian.sh"

mkdir -p "$HOME/.cache/quorlite/platforms"
cd "$HOME/.cache/quorlite/platforms"

# provide FOLDER COMMAND...: runs the command in a new folder, unless that command has made it before.
provide() {
  local folder=$1
  shift
  if grep -qsFx "$*" "$folder/.made-by"; then return; fi
  rm -rf "$folder"
  mkdir "$folder"
  (
    cd "$folder"
    "$@"
    echo "$*" >.made-by
  )
}

# unpack_node PACKAGE: writes the program `node` of that npm package.
unpack_node() {
  local tarball
  tarball=$(npm pack --silent "$1")
  tar -xf "$tarball" --strip-components=2 package/bin/node
  rm "$tarball"
}
