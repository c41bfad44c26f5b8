// Debian packages, made with dpkg-deb.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { systemLibrariesOf } from './system_libraries.mjs';
import { write } from './tree.mjs';

const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' };

export function hasDpkg() {
  return spawnSync('dpkg-deb', ['--version']).status === 0;
}

/** Packs a tree; returns the file. `quick`: compresses nothing. */
export function makeDeb(
  root,
  { name, summary, unit, user, depends = [], recommends = [], hasLibraries },
  version,
  release,
  { quick = false } = {},
) {
  const architecture = ARCHITECTURES[process.arch] ?? process.arch;
  const control = join(root, 'DEBIAN');
  mkdirSync(control);
  const fields = {
    Package: name,
    Version: version,
    Architecture: architecture,
    Maintainer: 'the maintainers of DAOS for Node.js <maintainers@invalid>',
    Section: 'admin',
    Priority: 'optional',
    // A Node.js that was installed otherwise does as well.
    ...(name === 'daos-node' ? {} : { Recommends: ['nodejs (>= 20.17) | daos-node', ...recommends].join(', ') }),
    Depends: [...systemLibrariesOf(root), ...depends].join(', '),
    Description: `${summary}\n DAOS keeps objects, key-value stores and files on many servers.`,
  };
  write(
    join(control, 'control'),
    Object.entries(fields)
      .map(([field, value]) => `${field}: ${value}\n`)
      .join(''),
  );
  for (const [script, text] of Object.entries(unit === undefined ? {} : scriptsOf(name, unit, user))) {
    write(join(control, script), `#!/bin/sh\nset -e\n${text}`);
    chmodSync(join(control, script), 0o755);
  }
  if (hasLibraries) write(join(control, 'triggers'), 'activate-noawait ldconfig\n');
  const file = join(release, `${name}_${version}_${architecture}.deb`);
  const { status, stderr } = spawnSync(
    'dpkg-deb',
    ['--build', '--root-owner-group', ...(quick ? ['-Znone'] : ['-Zgzip', '-z9']), root, file],
    {
      encoding: 'utf8',
    },
  );
  if (status !== 0) throw new Error(`dpkg-deb: ${stderr}`);
  rmSync(control, { recursive: true });
  return file;
}

/**
 * A running service loads files when it needs them, so it ends before they are replaced, and starts again when they are. Stopping it also
 * stops the mounts that require it, so the mark lists the active ones, below the service. Earlier releases leave an empty mark: then the
 * mounts that start at boot are started.
 */
function scriptsOf(name, unit, user) {
  const running = '[ -d /run/systemd/system ]';
  const mark = `/run/${unit}.upgrade`;
  const mounts = `systemctl list-dependencies --reverse --plain --full ${unit} | grep -o '[^ ]*[.]mount$'`;
  return {
    prerm: `if ${running} && systemctl --quiet is-active ${unit}; then
  if [ "$1" = upgrade ]; then
    echo ${unit} > ${mark}
    ${mounts} | while read -r mount; do
      if systemctl --quiet is-active -- "$mount"; then printf '%s\\n' "$mount" >> ${mark}; fi
    done
  fi
  systemctl stop ${unit}
fi
`,
    postinst: `if command -v systemd-sysusers > /dev/null; then
  systemd-sysusers ${name}.conf
elif ! getent passwd ${user} > /dev/null; then
  useradd --system --user-group --no-create-home --home-dir /var/lib/${user} ${user}
fi
mkdir -p /etc/daos
if ${running}; then
  systemctl daemon-reload
  if [ -e ${mark} ]; then
    stopped=$(if [ -s ${mark} ]; then tail -n +2 ${mark}; else
      ${mounts} | while read -r mount; do
        if systemctl show --value -p RequiredBy -p WantedBy -- "$mount" | grep -q '[.]target'; then printf '%s\\n' "$mount"; fi
      done
    fi)
    rm ${mark}
    systemctl start ${unit}
    for mount in $stopped; do
      systemctl start -- "$mount" || printf 'cannot start %s again; see its log with journalctl -u\\n' "$mount" >&2
    done
  fi
fi
`,
    postrm: `if ${running}; then systemctl daemon-reload; fi
`,
  };
}
