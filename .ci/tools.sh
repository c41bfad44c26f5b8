# Installs the programs that linters and tests need, and puts them on the path. Sourced by `run` and `release`, as root.

# A test that is skipped because a program is missing fails the run.
export DAOS_TEST_NO_SKIPS=1
tools=${XDG_CACHE_HOME:-$HOME/.cache}/daos-ci

# install_debian PACKAGE...
install_debian() {
  local package missing=()
  for package in "$@"; do
    [ "$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2> /dev/null)" = installed ] || missing+=("$package")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  apt-get update -qq
  # without manual pages, whose index takes longer than all the rest
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    -o Dpkg::Options::='--path-exclude=/usr/share/man/*' "${missing[@]}" > /dev/null
}

# install_conda NAME PACKAGE...: into $tools/NAME, unless it has exactly these
install_conda() {
  local prefix=$tools/$1
  shift
  [ "$(cat "$prefix/.packages" 2> /dev/null)" != "$*" ] || return 0
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@"
  echo "$*" > "$prefix/.packages"
}

# Debian's Go is too old. This build comes without a C compiler of its own.
install_go() {
  install_conda go 'go-nocgo>=1.25'
  go telemetry off
}
export PATH=$tools/go/bin:$PATH GOTOOLCHAIN=local GOPROXY=off
# Compiling takes most of the time of Go's linter and tests, so nothing is optimized.
export GOFLAGS="'-gcflags=all=-N -l -dwarf=false' -ldflags=-w"

# The addon supports libfabric only if its headers are there when it is compiled.
install_for_build() {
  install_debian libfabric-dev
}

install_for_gate() {
  install_debian fuse3 pkg-config cppcheck
  install_go
  [ -n "${DAOS_PYTHON:-}" ] || install_conda python-lint python=3.12 ruff=0.16 mypy=1.20 numpy=2.5
}

# The kernel and the programs of the guest in tests/src/guest are only unpacked: installing them would change how this host boots, and
# start their services.
install_for_guest() {
  install_debian qemu-system-x86 qemu-utils kmod libnvme1 libndctl6 libdaxctl1 libcxl1 libiniparser1 libjson-c5 libkeyutils1 \
    libtraceevent1 libtracefs1
  [ ! -d "$tools/guest" ] || return 0
  local draft=$tools/guest.draft kernel deb
  rm -rf "$draft" && mkdir -p "$draft"
  apt-get update -qq
  kernel=$(apt-cache depends linux-image-amd64 | sed -n 's/^ *Depends: //p')
  (cd "$draft" && apt-get download -qq "$kernel" busybox-static nvme-cli ndctl)
  for deb in "$draft"/*.deb; do dpkg-deb --extract "$deb" "$draft" && rm "$deb"; done
  depmod --basedir "$draft" "${kernel#linux-image-}"
  mv "$draft" "$tools/guest"
}

install_for_release() {
  install_for_build
  install_for_guest
  install_debian fuse3 pkg-config sqlite3 rsync fio hdf5-tools libmpich-dev mpich iproute2 acl attr e2fsprogs xfsprogs btrfs-progs \
    protobuf-compiler protoc-gen-go protoc-gen-go-grpc golang-github-golang-protobuf-1-5-dev golang-google-grpc-dev \
    curl runc nftables chromium prometheus openssl unzip zstd samba samba-vfs-modules smbclient
  install_go
  # The largest dependencies of the Go tests are compiled while no test competes.
  CGO_ENABLED=1 CC=cc GO111MODULE=off GOPATH=/usr/share/gocode go build google.golang.org/grpc testing
  [ -n "${DAOS_PYTHON:-}" ] || install_conda python-tests python=3.12 pip pytest numpy=2.5 fsspec pyarrow-core libparquet pandas zarr h5py
  install_conda duckdb duckdb-cli
  install_conda long etcd kubernetes-client=1.34 kubernetes-server=1.34 kubernetes-helm=4 awscli boto3 rclone restic minio-client minio-server
}
