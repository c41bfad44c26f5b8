#!/bin/sh
# systemctl of machines without systemd: starts and stops services as their units say.
set -e
action= unit=
for word; do
  case $word in
    daemon-reload) exit 0 ;;
    --*) ;;
    enable) action=start ;;
    start | stop | restart | is-active) action=$word ;;
    *) unit=${word%.service} ;;
  esac
done
file=/etc/systemd/system/$unit.service
[ -e "$file" ] || file=/usr/lib/systemd/system/$unit.service
value() { sed -n "s/^$1=//p" "$file"; }
pid=/run/$unit.pid

running() { [ -e "$pid" ] && kill -0 "$(cat "$pid")" 2> /dev/null; }
stop() {
  running || return 0
  kill "$(cat "$pid")"
  while running; do sleep 0.1; done
}
start() {
  user=$(value User)
  for place in RuntimeDirectory:/run StateDirectory:/var/lib LogsDirectory:/var/log; do
    name=$(value "${place%%:*}")
    [ -z "$name" ] || install -d -o "$user" -g "$user" "${place#*:}/$name"
  done
  for variables in $(value EnvironmentFile | grep -v '^-'); do . "$variables"; done
  eval "set -- $(value ExecStart)"
  setsid setpriv --reuid "$user" --regid "$user" --init-groups "$@" > "/run/$unit.log" 2>&1 < /dev/null &
  echo $! > "$pid"
}

case $action in
  is-active) running ;;
  stop) stop ;;
  start) running || start ;;
  restart) stop && start ;;
esac
