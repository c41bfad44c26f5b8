#!/bin/sh
# Starts a program of DAOS with DAOS_NODE, else the Node.js that came along, else the one on the path.
case $0 in */*) here=${0%/*} ;; *) here=. ;; esac
[ -d "$here/../lib/daos" ] || here=$(dirname "$(readlink -f "$0")")
# Node.js would resolve ".." before symbolic links.
lib=$(cd -P -- "$here/../lib/daos" && pwd)
node=${DAOS_NODE:-$lib/node/bin/node}
[ -n "$DAOS_NODE" ] || [ -x "$node" ] || node=node
if ! command -v "$node" > /dev/null; then
  echo "PROGRAM: there is no Node.js ($node): install Node.js 20.17 or later, or the package daos-node" >&2
  exit 1
fi
exec "$node" "$lib/START" "$@"
