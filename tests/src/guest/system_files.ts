import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { CI_CACHE, WORKSPACE } from '../commands.js';
import { isInstalled } from '../mounts.js';

/** The Debian packages that `.ci/tools.sh` unpacks for guests. */
const UNPACKED = join(CI_CACHE, 'guest');
const SOURCES = join(WORKSPACE, 'tests/src/guest');
const BOOT_MODULES = ['virtio_pci', 'virtio_blk', 'virtio_console', 'ext4', '9pnet_virtio', '9p', 'overlay'];
const DEVICE_MODULES = ['nvme', 'nfit', 'nd_pmem', 'uio_pci_generic', 'vfio_pci', 'fuse', 'dummy'];
const EMPTY_DIRECTORIES = ['dev', 'proc', 'sys', 'run', 'mnt', 'root', 'etc/daos', 'var/log'];
const SHARED_DIRECTORIES = ['tmp', 'var/cache/node'];
const TEXT_FILES = {
  'etc/passwd': 'root:x:0:0::/root:/bin/sh\ndaos_server:x:900:900::/var/lib/daos_server:/usr/sbin/nologin\n',
  'etc/group': 'root:x:0:\ndaos_server:x:900:\n',
  'etc/hosts': '127.0.0.1 localhost guest\n',
  'etc/nsswitch.conf': 'hosts: files\n',
};

/** What a guest boots from. */
export interface SystemFiles {
  readonly kernel: string;
  readonly initramfs: string;
  readonly disk: string;
}

/** Why this host cannot run a guest; undefined when it can. */
export function whyNoGuest(): string | undefined {
  if (process.getuid?.() !== 0) return 'only root can make its system disk';
  const missing = ['qemu-system-x86_64', 'qemu-img', 'modprobe', 'mkfs.ext4'].find((program) => !isInstalled(program));
  if (missing !== undefined) return `${missing} is not installed`;
  return existsSync(join(UNPACKED, 'boot')) ? undefined : `${UNPACKED} has no kernel: run .ci/release hardware`;
}

/** Makes the files in `directory`. The disk has the release of `archive`, and takes all other programs from the host's /usr. */
export function makeSystemFiles(directory: string, archive: string): SystemFiles {
  const [version = ''] = readdirSync(join(UNPACKED, 'lib/modules'));
  return {
    kernel: join(UNPACKED, `boot/vmlinuz-${version}`),
    initramfs: makeImage(join(directory, 'initramfs'), (tree, image) => makeInitramfs(tree, image, version)),
    disk: makeImage(join(directory, 'system'), (tree, image) => makeDisk(tree, image, archive)),
  };
}

function makeImage(tree: string, make: (tree: string, image: string) => void): string {
  const image = `${tree}.img`;
  mkdirSync(tree, { mode: 0o755 });
  make(tree, image);
  rmSync(tree, { recursive: true });
  return image;
}

function makeInitramfs(tree: string, image: string, version: string): void {
  const query = ['--dirname', UNPACKED, '--set-version', version, '--config', '/dev/null', '--show-depends', '--all'];
  const commands = execFileSync('modprobe', [...query, ...BOOT_MODULES, ...DEVICE_MODULES], { encoding: 'utf8' });
  const modules = new Set(commands.match(/(?<=^insmod )\S+/gm));
  for (const [order, module] of [...modules].entries()) cpSync(module, join(tree, 'modules', `${100 + order}-${basename(module)}`));
  const busybox = join(UNPACKED, 'bin/busybox');
  cpSync(busybox, join(tree, 'bin/busybox'));
  cpSync(join(SOURCES, 'initramfs.sh'), join(tree, 'init'));
  const input = readdirSync(tree, { recursive: true, encoding: 'utf8' }).sort().join('\n');
  execFileSync(busybox, ['cpio', '-o', '-H', 'newc', '-F', image], { cwd: tree, input, stdio: 'pipe' });
}

function makeDisk(tree: string, image: string, archive: string): void {
  execFileSync('tar', ['-C', tree, '--strip-components=1', '-xf', archive]);
  for (const path of [...EMPTY_DIRECTORIES, ...SHARED_DIRECTORIES]) mkdirSync(join(tree, path), { recursive: true });
  for (const path of SHARED_DIRECTORIES) chmodSync(join(tree, path), 0o1777);
  for (const [path, text] of Object.entries(TEXT_FILES)) writeFileSync(join(tree, path), text);
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(tree, name));
  symlinkSync('../run', join(tree, 'var/run'));
  // Without it, Node.js reads all time zones to find the local one.
  symlinkSync('/usr/share/zoneinfo/Etc/UTC', join(tree, 'etc/localtime'));
  for (const program of ['usr/sbin/nvme', 'usr/bin/ndctl']) cpSync(join(UNPACKED, program), join(tree, program));
  cpSync('/etc/mke2fs.conf', join(tree, 'etc/mke2fs.conf'));
  cpSync(join(SOURCES, 'init.sh'), join(tree, 'init.sh'));
  execFileSync('mkfs.ext4', ['-q', '-d', tree, '-E', 'lazy_itable_init=0', image, '2G'], { stdio: 'pipe' });
}
