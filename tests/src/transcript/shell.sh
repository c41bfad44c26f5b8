#!/bin/bash
# Runs one line of a transcript on a machine. The next line gets its variables and its working directory.
set -a -o pipefail
HOME=/home/admin D_BUSY_POLL=0 AWS_EC2_METADATA_DISABLED=true
[ ! -e /run/shell ] || . /run/shell
trap '{ export -p; echo "cd ${PWD@Q}"; } > /run/shell' EXIT

# start COMMAND PATTERN: runs it in the background, as $job, and waits until it has printed the pattern
start() {
  job=$(mktemp)
  setsid -f bash -c '(echo $BASHPID > $job.pid; eval "exec $0"); echo $? > $job.status' "$1" > "$job" 2>&1
  until [ -s "$job.status" ] || grep -qzP "(?s)$2" "$job"; do sleep 0.2; done
  cat "$job"
  [ ! -s "$job.status" ]
}

# finish JOB: waits for it, and returns its exit status
finish() {
  until [ -s "$1.status" ]; do sleep 0.2; done
  tail -n 5 "$1"
  return "$(< "$1.status")"
}

# interrupt JOB: as Ctrl-C
interrupt() { kill -INT "$(< "$1.pid")" && finish "$1"; }

# first PATTERN: its first match in the input
first() { grep -oP "$1" | sed -n 1p; }

# lacks PATTERN: copies the input, and fails if it matches
lacks() { awk -v pattern="$1" '{ print } $0 ~ pattern { found = 1 } END { exit found }'; }

# targets POOL RANK: the state of the rank's targets, and of the pool's rebuild
targets() { dmg pool query-targets "$1" --rank="$2" && dmg pool query "$1"; }

eval "$1"
