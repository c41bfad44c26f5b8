import type { DaosError } from '@daos/common';

import type { BioDevice } from './device.js';

/** Resolves as `done` does, or before that when the device serves no more. */
export function orStopped(device: BioDevice, done: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const unwatch = device.onStop(resolve);
    void done.then(resolve, reject).finally(unwatch);
  });
}

export function refuseFor(device: BioDevice | undefined, what: string): void {
  const refusal = device?.refusal(what);
  if (refusal) throw refusal;
}

/** The error, counted by the device when it is one of the media. */
export function counted(device: BioDevice | undefined, kind: 'read' | 'write', error: DaosError): DaosError {
  if (error.der === 'NVME_IO') device?.mediaError(kind, error.detail);
  return error;
}
