import { errorMessage } from '@daos/gurt';
import type { SetLogMasksReq, SetLogMasksResp } from '@daos/proto/ctl/server';

import { checkLogMask } from '../config/log_mask.js';
import type { ServerContext } from '../context.js';
import type { EngineInstance } from '../harness/instance.js';

/** Sets what every running engine logs; where the request asks for a reset, what is configured comes back. */
export async function setEngineLogMasks(context: ServerContext, request: SetLogMasksReq): Promise<SetLogMasksResp> {
  context.harness.requireStarted();
  checkLogMask(request.masks, (text) => new Error(text));
  const errors = await Promise.all(context.harness.instances.map((instance) => setMasks(instance, request)));
  // One text for each engine, as its number tells which it is about; none when all is well.
  return { status: 0, errors: errors.some((text) => text !== '') ? errors : [] };
}

/** What the engine complains about; empty when it does as told. */
async function setMasks(instance: EngineInstance, request: SetLogMasksReq): Promise<string> {
  if (instance.state !== 'Ready') return `instance ${instance.index}: not ready`;
  const masks = request.resetMasks ? instance.config.logMask || 'INFO' : request.masks;
  const streams = request.resetStreams ? configured(instance, 'DD_MASK') : request.streams;
  const subsystems = request.resetSubsystems ? configured(instance, 'DD_SUBSYS') : request.subsystems;
  try {
    const complaints = await instance.requireClient().setLogMasks({ ...request, masks, streams, subsystems });
    return complaints.map((text) => `instance ${instance.index}: ${text}`).join(', ');
  } catch (error) {
    return `instance ${instance.index}: ${errorMessage(error)}`;
  }
}

/** A variable of the engine's environment, which says what it logs; all, when it is not there. */
function configured({ config }: EngineInstance, name: string): string {
  const entry = config.env.find((pair) => pair.startsWith(`${name}=`));
  return entry?.slice(name.length + 1) ?? 'all';
}
