# Installs the programs and packages that tests need. .ci/run reads this file, and sets the
# variables `full` and `reports`.

PREVIOUS_RELEASE=51df7e8f

# The Debian packages of the programs that system tests and long tests start.
test_programs=(redis-server redis-tools openssl curl memcached tcl chromium procps bsdutils
  python3-redis haproxy busybox)
if $full; then
  test_programs+=(firefox-esr python3-celery python3-rq ruby-sidekiq php-cli php-redis php-symfony-lock)
  # For promtool, which has no package of its own in Debian 12.
  test_programs+=(prometheus)
fi

# The Debian packages that download and boot the test machine (.ci/platforms), and cut the power.
machine_programs=(apt-utils debian-archive-keyring e2fsprogs mmdebstrap mount procps systemd-container
  util-linux xfsprogs cpio qemu-system-x86)

# Installs the Debian packages that are missing. Debian starts the servers that it installs unless
# policy-rc.d forbids it. Tests start their own.
install_debian() (
  missing=()
  for package in "$@"; do
    [ "$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2> /dev/null)" = installed ] ||
      missing+=("$package")
  done
  if [ ${#missing[@]} -eq 0 ]; then exit 0; fi
  as_root=()
  if [ "$(id -u)" -ne 0 ]; then as_root=(sudo); fi
  policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    trap '"${as_root[@]}" rm -f "$policy"' EXIT
    printf '#!/bin/sh\nexit 101\n' | "${as_root[@]}" tee "$policy" > /dev/null || exit
    "${as_root[@]}" chmod +x "$policy" || exit
  fi
  "${as_root[@]}" apt-get -qq update || exit
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
    apt-get -qq install -y --no-install-recommends "${missing[@]}" > "$reports/apt.log" ||
    { cat "$reports/apt.log"; exit 1; }
)

# Debian 12 packages none of these programs. test/system/helpers/programs.ts finds them in build/.
install_servers() {
  if ! command -v micromamba > /dev/null; then
    echo "micromamba is not installed, so the tests that need Redis 8.8, Valkey, Helm or an S3 store are skipped"
    return
  fi
  install_server redis-8.8 redis-server=8.8.0 redis-server &&
    install_server valkey-9.1 valkey-server=9.1.0 redis-server &&
    install_server minio minio-server=2025.01.20.14.49.07 minio &&
    install_server helm kubernetes-helm=4.2.0 helm &&
    if $full; then install_server seaweedfs seaweedfs=4.18 weed; fi
}

# The arguments are the folder in build/, the package and its program.
install_server() {
  [ -x "build/$1/bin/$3" ] ||
    micromamba create --yes --quiet --prefix "$PWD/build/$1" --channel conda-forge "$2"
}

# Installs the versions of Node.js that run the build and the tests, and the other runtimes.
install_runtimes() { install_folder test/packages/runtimes; }

# The other packages. Only the breadth tests need tools/api and the folders named *-full.
install_packages() {
  for lock in test/packages/*/package-lock.json tools/api/package-lock.json; do
    if [ "$lock" = test/packages/runtimes/package-lock.json ]; then continue; fi
    if [[ $lock == *-full/* || $lock == tools/api/* ]] && ! $full; then continue; fi
    install_folder "$(dirname "$lock")" || return
  done
}

install_folder() { npm ci --prefix "$1" --no-audit --no-fund --loglevel=error; }

# Builds the previous release, which tests run. In a shallow clone it is missing (exit code 3), and
# those tests are skipped. The long tests wait for this build, so it ranks above the simulators.
build_releases() {
  nice -n 10 node tools/build-release.mjs "$PREVIOUS_RELEASE" || [ $? -eq 3 ]
}
