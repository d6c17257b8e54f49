# Functions that fill the folder ~/.cache/quorlite/platforms, and install nothing on the machine.
# They need Debian's apt and keys. The folder is safe to delete.

KEYRING=/usr/share/keyrings/debian-archive-keyring.gpg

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

# Prints the address from which this machine gets Debian's packages.
debian_mirror() {
  apt-get indextargets --format '$(REPO_URI)' --no-release-info 'Component: main' |
    grep '/debian/$' | sed -n 1p || { echo 'apt has no source of Debian here' >&2 && exit 1; }
}

# unpack_debian SUITE ARCHITECTURE PACKAGE...: writes the files of packages and their dependencies.
unpack_debian() {
  local suite=$1 architecture=$2 apt=$PWD/.apt mirror
  shift 2
  mirror=$(debian_mirror)
  mkdir -p "$apt"/{lists,archives}/partial
  touch "$apt/status"
  echo "deb [signed-by=$KEYRING] $mirror $suite main" >"$apt/sources.list"
  cat >"$apt/config" <<END
Dir::State "$apt";
Dir::State::status "$apt/status";
Dir::Cache "$apt";
Dir::Etc::SourceList "$apt/sources.list";
Dir::Etc::SourceParts "/dev/null";
APT::Architecture "$architecture";
APT::Architectures "$architecture";
APT::Sandbox::User "$(id -un)";
Acquire::Retries "3";
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
END
  apt-get -qq -c "$apt/config" update --error-on=any
  apt-get -qq -c "$apt/config" install --download-only --no-install-recommends "$@"
  for name in bin sbin lib lib64; do
    mkdir -p "usr/$name"
    ln -s "usr/$name" "$name"
  done
  for package in "$apt"/archives/*.deb; do
    dpkg-deb --show "$package" >>.versions
    dpkg-deb --fsys-tarfile "$package" |
      tar -x --keep-directory-symlink --exclude=./usr/share/{doc,locale,man}
  done
  rm -r "$apt"
}
