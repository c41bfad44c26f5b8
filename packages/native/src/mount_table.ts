import { readFileSync } from 'node:fs';

import { addon } from './addon.js';

const MS_REMOUNT = 32;
/** The flags of a mount point that a remount clears unless it repeats them. */
const MOUNT_FLAGS: Readonly<Record<string, number>> = { ro: 1, nosuid: 2, nodev: 4, noexec: 8 };

export interface MountEntry {
  /** `major:minor` */
  readonly device: string;
  readonly directory: string;
  /** Of this mount point, such as `ro` and `nosuid`. */
  readonly options: readonly string[];
  readonly type: string;
  readonly source: string;
}

/** The mounts of this process's namespace. Reading them sends no request to any file system. */
export function mountTable(path = '/proc/self/mountinfo'): MountEntry[] {
  return readFileSync(path, 'utf8')
    .split('\n')
    .map((line) => {
      // white space and backslashes are escaped in octal
      const fields = line
        .split(' ')
        .map((field) => field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8))));
      const [, , device = '', , directory = '', options = ''] = fields;
      const [type = '', source = ''] = fields.slice(fields.indexOf('-') + 1);
      return { device, directory, options: options.split(','), type, source };
    });
}

/** The topmost mount at a canonical path. */
export function visibleAt(table: readonly MountEntry[], directory: string): MountEntry | undefined {
  return table.findLast((entry) => entry.directory === directory);
}

/** Shows a mount at another path. This and the next two need root, and send no request to a FUSE server that is mounted elsewhere too. */
export function bindMount(source: string, directory: string): void {
  addon().bindMount(source, directory, 0);
}

/** Sets the options of one mount point, as `MountEntry.options` names them. */
export function remount(directory: string, options: readonly string[]): void {
  const flags = options.reduce((all, option) => all | (MOUNT_FLAGS[option] ?? 0), MS_REMOUNT);
  addon().bindMount('', directory, flags);
}

/** Removes a mount from the tree, also while it is in use. */
export function detachMount(directory: string): void {
  addon().fuseUnmount(directory);
}
