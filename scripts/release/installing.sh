# Functions that install only what is missing or has changed.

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

# install_missing PACKAGE...: installs Debian's packages as root, and otherwise names them.
install_missing() {
  local package status missing=()
  for package; do
    status=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
    [ "$status" = installed ] || missing+=("$package")
  done
  if [ "${#missing[@]}" = 0 ]; then return; fi
  if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    # An unrelated source may be unreachable. The installation fails if a needed one is.
    apt-get update -qq || true
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 "${missing[@]}" >/dev/null
  else
    echo "Install these Debian packages or their equivalents, or tests will fail: ${missing[*]}" >&2
  fi
}
