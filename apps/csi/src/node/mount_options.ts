import type { VolumeCapability } from '@daos/proto/csi/csi';

import { checkCapability, isReaderOnly } from '../capabilities.js';
import { volumeIdOf } from '../ids.js';
import { required } from '../status.js';

const READ_ONLY = /^(ro|read[_-]only)$/;
/** The kernel applies these to each bind mount, so the pods of one node can differ in them. */
const OF_POD = /^(ro|read[_-]only|rw|(no)?exec)$/;

export interface MountOptions {
  /** The arguments of the dfuse that all pods of the node share. */
  readonly words: string[];
  /** The flags of this pod's bind mount. */
  readonly flags: string[];
}

export function mountOptionsOf(volumeId: string, given: VolumeCapability | undefined): MountOptions {
  const capability = required(given, 'the volume capability');
  checkCapability(capability);
  const { pool, container } = volumeIdOf(volumeId);
  const options = (capability.mount?.mountFlags ?? []).flatMap((flag) => flag.split(','));
  const shared = options.flatMap((option) => (OF_POD.test(option) ? [] : ['-o', option]));
  const isReadOnly = isReaderOnly(capability) || options.findLastIndex((option) => READ_ONLY.test(option)) > options.lastIndexOf('rw');
  return {
    // dfuse has access to all volumes, so a link that a pod creates must not be followed
    words: [`--pool=${pool}`, `--container=${container}`, '--multi-user', '--disable-links', ...shared],
    flags: [...(isReadOnly ? ['ro'] : []), ...(options.lastIndexOf('noexec') > options.lastIndexOf('exec') ? ['noexec'] : [])],
  };
}

/** The parts of a dfuse command line that decide which files the mount shows. */
export function contentOf(commandLine: string): string {
  return String(commandLine.match(/\b(pool|container|path|snap|snap[_-]epoch|sys[_-]name)=.*?(?= -|,|$)/g));
}
