# Functions that unpack Debian's packages without running them, so for any processor and without
# root. They need Debian's apt and keys.

KEYRING=/usr/share/keyrings/debian-archive-keyring.gpg

# debian_mirror [ARCHIVE]: prints the address from which this machine gets Debian's packages.
debian_mirror() {
  apt-get indextargets --format '$(REPO_URI)' --no-release-info 'Component: main' |
    grep "/${1:-debian}/$" | sed -n 1p ||
    { echo "apt has no source of ${1:-debian} here" >&2 && exit 1; }
}

# unpack_debian SUITE ARCHITECTURE PACKAGE...: writes the files of packages and their dependencies.
# It lists them in var/lib/dpkg/status.d, where scanners of images look.
unpack_debian() {
  local suite=$1 architecture=$2 apt=$PWD/.apt mirror
  shift 2
  mirror=$(debian_mirror)
  mkdir -p "$apt"/{lists,archives}/partial
  touch "$apt/status"
  echo "deb [signed-by=$KEYRING] $mirror $suite main" >"$apt/sources.list"
  [ -z "${WITH_SECURITY_UPDATES:-}" ] ||
    echo "deb [signed-by=$KEYRING] $(debian_mirror debian-security) $suite-security main" \
      >>"$apt/sources.list"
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
  mkdir -p var/lib/dpkg/status.d
  for package in "$apt"/archives/*.deb; do
    dpkg-deb --show "$package" >>.versions
    dpkg-deb --field "$package" >"var/lib/dpkg/status.d/$(dpkg-deb --field "$package" Package)"
    dpkg-deb --fsys-tarfile "$package" |
      tar -x --keep-directory-symlink --exclude=./usr/share/{info,locale,man}
  done
  find usr/share/doc -type f ! -name copyright -delete
  rm -r "$apt"
}
