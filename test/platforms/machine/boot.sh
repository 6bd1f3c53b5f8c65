#!/usr/bin/env bash
# Assembles the test machine, boots it, and runs a command in its network. .ci/platforms starts this
# script in mount and PID namespaces of its own, so nothing here needs to be undone.
# Usage: boot.sh <folder of download.sh> <new folder> <command…>
set -euo pipefail
cd "$(dirname "$0")/../../.."
[ $$ -eq 1 ] || { echo "boot.sh: run .ci/platforms instead" >&2; exit 2; }
parts=$1 work=$2 root=$2/root
shift 2

# The machine writes to an overlay, so every run starts from the downloaded state.
assemble() {
  mkdir -p "$work"/{root,changes,overlay,docker,containerd,kubelet}
  mount -t overlay overlay -o "lowerdir=$parts/root,upperdir=$work/changes,workdir=$work/overlay" "$root"
  cp -r test/platforms/machine/root/. "$root"
  cp -a "$parts"/node/x64/{bin,lib} "$root/usr/local"
  cp -a "$parts/npm/cache" "$root/var/cache/npm"
  cp "$parts/npm/npmrc" "$root/root/.npmrc"
  ln -s /opt/parts/conda/bin/{coredns,etcd,helm,kube{-apiserver,-controller-manager,-proxy,-scheduler,adm,ctl,let}} \
    "$root/usr/local/bin"
  mkdir -p "$root/usr/local/lib/docker/cli-plugins"
  ln -s /opt/parts/conda/bin/docker-compose "$root/usr/local/lib/docker/cli-plugins"
  systemctl --quiet --root "$root" disable haproxy redis-server
  systemctl --quiet --root "$root" enable test-machine
  # Both would write to the host's kernel if they could.
  systemctl --quiet --root "$root" mask systemd-sysctl systemd-binfmt

  # The checkout has the files that git would commit, and the package of the current build.
  mkdir "$root/root/ringlet"
  git ls-files -z --cached --others --exclude-standard |
    tar --null --ignore-failed-read -cT - | tar -xC "$root/root/ringlet"
  "$parts/node/x64/bin/npm" pack --silent --ignore-scripts --pack-destination "$root/root/ringlet" > /dev/null
}

# Moves this shell into new control groups. The machine sees only these groups.
enter_groups() {
  local group file
  while read -r group; do
    if [ -z "$group" ]; then continue; fi
    mkdir "$group"
    for file in cpuset.cpus cpuset.mems; do
      if [ -e "$group/$file" ]; then cat "$group/../$file" > "$group/$file"; fi
    done
    echo 0 > "$group/cgroup.procs"
  done <<< "$MACHINE_GROUPS"
}

boot() {
  enter_groups
  # /proc/sys stays read-only, except for the machine's own network.
  SYSTEMD_NSPAWN_API_VFS_WRITABLE=network exec $MACHINE_DELEGATE systemd-nspawn --boot --quiet \
    --directory="$root" --hostname=machine --private-network --register=no --keep-unit \
    --console=read-only --link-journal=no --resolv-conf=off --timezone=off \
    --system-call-filter='add_key keyctl bpf' --bind-ro="$parts:/opt/parts" \
    --bind="$work/"{docker:/var/lib/docker,containerd:/var/lib/containerd,kubelet:/var/lib/kubelet}
}

inside() { nsenter --all --target "$TEST_MACHINE_PID" env -i PATH=/usr/bin:/usr/sbin "$@"; }

wait_for_boot() {
  for _ in {1..600}; do
    TEST_MACHINE_PID=$(pgrep --parent "$nspawn" --exact systemd) &&
      inside systemctl --quiet is-active test-machine 2> /dev/null && return
    kill -0 "$nspawn" 2> /dev/null || break
    sleep 0.2
  done
  echo "boot.sh: the test machine did not boot" >&2
  cat "$work/console.log" >&2
  return 1
}

save_journal() {
  mkdir -p build/reports
  inside journalctl --no-pager > build/reports/platforms.journal.log || true
}

assemble
# systemd-nspawn leaves folders in /run. A running systemd has them anyway.
if [ ! -d /run/systemd/system ]; then mount -t tmpfs none /run; fi
boot > "$work/console.log" 2>&1 < /dev/null &
nspawn=$!
trap save_journal EXIT
wait_for_boot
export TEST_MACHINE_PID TEST_MACHINE_FOLDER=$work

# The tests have the files of the host, and the network of the machine.
nsenter --net --target "$TEST_MACHINE_PID" "$@"
