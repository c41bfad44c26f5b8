// Debian packages, made with dpkg-deb.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { ROOT, currentCommit } from '../workspace.mjs';
import { systemLibrariesOf } from './system_libraries.mjs';
import { write } from './files.mjs';
import { writeCopyright } from './tree.mjs';

const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' };

export function hasDpkg() {
  return spawnSync('dpkg-deb', ['--version']).status === 0;
}

/**
 * Packs a tree; returns the file. `quick`: compresses nothing.
 * @param {string} root
 * @param {{ name: string, summary: string, unit?: string, user?: string, depends?: string[], recommends?: string[], suggests?: string[], hasLibraries?: boolean }} definition
 * @param {string} version
 * @param {string} release
 * @param {{ quick?: boolean | undefined }} [options]
 */
export function makeDeb(
  root,
  { name, summary, unit, user, depends = [], recommends = [], suggests = [], hasLibraries },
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
    Maintainer: maintainer(),
    Section: 'admin',
    Priority: 'optional',
    // A Node.js that was installed otherwise does as well.
    ...(name === 'daos-node' ? {} : { Recommends: ['daos-node | nodejs (>= 20.17)', ...recommends].join(', ') }),
    ...(suggests.length > 0 && { Suggests: suggests.join(', ') }),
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
  if (hasLibraries) {
    write(join(control, 'triggers'), 'activate-noawait ldconfig\n');
    write(join(control, 'shlibs'), shlibsOf(root, `${name} (>= ${version})`));
  }
  writeCopyright(root, name);
  // Libraries and modules are loaded, never executed.
  for (const entry of readdirSync(root, { recursive: true, withFileTypes: true })) {
    if (entry.isFile() && /\.(js|node|so[.\d]*)$/.test(entry.name)) chmodSync(join(entry.parentPath, entry.name), 0o644);
  }
  if (name === 'daos-node') {
    write(
      join(root, 'usr/share/lintian/overrides', name),
      '# Node.js comes with the libraries that it was built for.\ndaos-node: embedded-library *\n',
    );
  }
  write(join(root, 'usr/share/doc', name, 'changelog.gz'), gzipSync(changelogOf(name, version), { level: 9 }));
  const file = join(release, `${name}_${version}_${architecture}.deb`);
  const { status, stderr } = spawnSync(
    'dpkg-deb',
    ['--build', '--root-owner-group', ...(quick ? ['-Znone'] : ['-Zgzip', '-z6']), root, file],
    {
      encoding: 'utf8',
    },
  );
  if (status !== 0) throw new Error(`dpkg-deb: ${stderr}`);
  rmSync(control, { recursive: true });
  return file;
}

/**
 * `DEBFULLNAME` and `DEBEMAIL`, as for Debian's own tools; else the last committer's address.
 * @returns {string}
 */
function maintainer() {
  const address = process.env['DEBEMAIL'] || lastCommit('%ce') || 'maintainers@example.org';
  return `${process.env['DEBFULLNAME'] || 'DAOS for Node.js maintainers'} <${address}>`;
}

/** @type {(format: string) => string | undefined} */
function lastCommit(format) {
  return spawnSync('git', ['--git-dir=.git', 'log', '-1', `--format=${format}`], { cwd: ROOT, encoding: 'utf8' }).stdout?.trim();
}

/**
 * Debian requires one. The history itself is in git.
 * @type {(name: string, version: string) => string}
 */
function changelogOf(name, version) {
  const date = new Date(lastCommit('%cI') || Date.now()).toUTCString().replace('GMT', '+0000');
  return `${name} (${version}) unstable; urgency=medium\n\n  * Built from commit ${currentCommit()}.\n\n -- ${maintainer()}  ${date}\n`;
}

/** @type {(root: string, dependency: string) => string} */
function shlibsOf(root, dependency) {
  const sonames = readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => /^(lib\w+)\.so\.(\d+)$/.exec(basename(path)));
  return sonames.map((soname) => (soname ? `${soname[1]} ${soname[2]} ${dependency}\n` : '')).join('');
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
