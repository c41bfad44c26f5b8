/** The options of `-o`, as mount(8) and fstab pass them. Each one is applied, refused, or reported as having no effect. */

/** Options of the form NAME=VALUE. */
const VALUES = ['pool', 'container', 'path', 'sys_name', 'snap', 'snap_epoch', 'access_log'] as const;

/** Options without a value: the switch that each sets, and to what. As in mount(8), the last one wins. */
const SWITCHES = {
  ro: ['readOnly', true],
  read_only: ['readOnly', true],
  rw: ['readOnly', false],
  noexec: ['noExec', true],
  exec: ['noExec', false],
  sync: ['sync', true],
  async: ['sync', false],
  // `async` is one of mount(8)'s defaults, so it cannot ask for weaker guarantees
  async_mode: ['asyncMode', true],
  dirsync: ['dirSync', true],
  multi_user: ['multiUser', true],
  // without `multi_user`, the files of other users would belong to the owner of the mount
  allow_other: ['multiUser', true],
  enable_caching: ['enableCaching', true],
  disable_caching: ['disableCaching', true],
  enable_wb_cache: ['enableWbCache', true],
  disable_wb_cache: ['disableWbCache', true],
  disable_links: ['disableLinks', true],
  enable_local_flock: ['enableLocalFlock', true],
} as const;

/** True of every mount. */
const ALWAYS = /^(defaults|default_permissions|no(suid|dev|atime|diratime|relatime|strictatime|lazytime|iversion|mand))$/;
/** Applied by mount(8) or systemd, which pass some of them on. */
const OF_FSTAB = /^((no)?auto|nouser|users|owner|group|_netdev|nofail|(user|comment|uhelper|helper)(=.*)?|[xX]-.+)$/;

/** Not refused, because mount.fuse3 adds `suid` and `dev` by itself and the others are common in fstab. */
const WITHOUT_EFFECT: readonly (readonly [options: RegExp, reason: string])[] = [
  [/^suid$/, 'the mount is always nosuid'],
  [/^dev$/, 'the mount is always nodev'],
  [/^(dir|rel|strict)?atime$/, 'the mount is always noatime'],
  [/^(lazytime|iversion|mand|silent|loud)$/, 'dfuse does not implement it'],
];

type ValueName = (typeof VALUES)[number];
export type SwitchName = (typeof SWITCHES)[keyof typeof SWITCHES][0];

export interface ListedOptions {
  /** Every value that was given for a name. */
  readonly values: Partial<Record<ValueName, string[]>>;
  readonly switches: Partial<Record<SwitchName, boolean>>;
  /** For the user: options that have no effect. */
  readonly notices: string[];
}

/** For `--help`. */
export const MOUNT_OPTIONS_HELP = `Mount options (-o):
  pool=POOL, container=CONTAINER, path=PATH, sys_name=NAME, snap=NAME,
  snap_epoch=EPOCH, multi_user, enable_caching, disable_caching, enable_wb_cache,
  disable_wb_cache, enable_local_flock, disable_links, access_log=FILE
                 as the dfuse options of the same names ("-" may replace "_")
  allow_other    the same as multi_user
  ro, rw         mount read-only or read-write
  noexec, exec   forbid or allow the execution of files
  sync, async    with sync, every write is durable when it returns
  async_mode     the same as --async
  dirsync        directory changes are durable when they return
A mount is always nosuid, nodev and noatime. Options for mount(8) and systemd
(_netdev, nofail, noauto, user, x-systemd.*, ...) are left to them. remount and
unknown options are refused.`;

/** Parses a comma-separated list. Throws for an option that cannot be applied; `isSloppy` turns an unknown one into a notice. */
export function parseMountOptions(list: string, isSloppy = false): ListedOptions {
  const listed: ListedOptions = { values: {}, switches: {}, notices: [] };
  // a quoted value may contain commas
  for (const option of list.match(/(?:"[^"]*"|[^,])+/g)?.map((part) => part.trim()) ?? []) {
    if (option === '' || ALWAYS.test(option) || OF_FSTAB.test(option)) continue;
    if (option === 'remount') throw new Error('remount is not supported: unmount the directory, then mount it with the new options');
    const [written = '', ...rest] = option.split('=');
    const name = written.replaceAll('-', '_');
    const valueName = VALUES.find((one) => one === name);
    const reason = WITHOUT_EFFECT.find(([options]) => options.test(option))?.[1];
    if (valueName) {
      const value = rest.join('=').replace(/^"(.*)"$/, '$1');
      if (value === '') throw new Error(`mount option ${written} needs a value: ${written}=VALUE`);
      (listed.values[valueName] ??= []).push(value);
    } else if (Object.hasOwn(SWITCHES, name)) {
      if (rest.length > 0) throw new Error(`mount option ${written} takes no value`);
      const [target, isOn] = SWITCHES[name as keyof typeof SWITCHES];
      listed.switches[target] = isOn;
    } else if (reason !== undefined || isSloppy) listed.notices.push(`mount option ${option} has no effect: ${reason ?? 'it is unknown'}`);
    else throw new Error(`unknown mount option ${JSON.stringify(option)}; dfuse --help lists the supported ones`);
  }
  return listed;
}
