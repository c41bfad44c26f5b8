import { errorMessage } from '@daos/gurt';
import { ResponseStatus, type ResponseState } from '@daos/proto/ctl/common';
import type { StorageFormatReq, StorageFormatResp } from '@daos/proto/ctl/storage';
import type { ScmMountResult } from '@daos/proto/ctl/storage_scm';
import type { NvmeControllerResult } from '@daos/proto/ctl/storage_nvme';

import type { ServerContext } from '../context.js';
import { faultStorageAlreadyFormatted } from '../faults.js';
import type { EngineInstance } from '../harness/instance.js';
import { STOP_TIMEOUT_MS } from '../harness/harness.js';
import { pciAddressOfLink } from '../harness/ssd.js';

const READY_FOR_FORMAT_TIMEOUT_MS = 30_000;
/** Address of a result that belongs to no device. */
const NO_ADDRESS = '';

interface InstanceResult {
  readonly mount: ScmMountResult;
  readonly devices: readonly NvmeControllerResult[];
}

/** Formats the storage of this host's engines. Each has its own result; a reformat begins only if all pass their checks. */
export function storageFormat(context: ServerContext, request: StorageFormatReq): Promise<StorageFormatResp> {
  return context.harness.changeStorage(() => formatAll(context, request));
}

async function formatAll(context: ServerContext, request: StorageFormatReq): Promise<StorageFormatResp> {
  context.harness.requireStarted();
  // Storage that could not be mounted at the start is not new. Its check reports a failure.
  await Promise.allSettled(context.harness.instances.flatMap(({ storage }) => [storage.mountMetadata(), storage.findDevices()]));
  // A replacement does not concern the host's intact engines.
  const instances = context.harness.instances.filter(({ storage }) => !request.replace || storage.formatNeed() !== 'none');
  if (request.replace && request.reformat) throw new Error('replace and reformat are mutually exclusive');
  if (request.replace && instances.length === 0) {
    throw new Error('nothing to replace: the storage of all engines on this host is formatted');
  }
  // Before anything is given up: a system whose format is refused goes on, with all its engines.
  const refusals = await Promise.all(instances.map((instance) => refusalOf(context, instance, request)));
  const isRefused = request.reformat && refusals.some((refusal) => refusal !== undefined);
  const results = await Promise.all(
    instances.map(async (instance, index): Promise<InstanceResult> => {
      const refusal = refusals[index] ?? (isRefused ? KEPT : undefined);
      return refusal ? { mount: mountResult(instance, refusal), devices: [] } : formatInstance(context, instance, request);
    }),
  );
  return { mrets: results.map((result) => result.mount), crets: results.flatMap((result) => result.devices) };
}

async function refusalOf(
  { harness, log }: ServerContext,
  { storage, index }: EngineInstance,
  { reformat, replace }: StorageFormatReq,
): Promise<ResponseState | undefined> {
  try {
    if (storage.formatNeed() === 'none' && !reformat)
      return failureOf(ResponseStatus.CTL_ERR_SCM, faultStorageAlreadyFormatted(storage.mount));
    storage.checkDistinct(harness.instances.map((instance) => instance.storage));
    await storage.checkFormattable(reformat || replace);
    return undefined;
  } catch (error) {
    log.error(`Instance ${index}: format failed: ${errorMessage(error)}`);
    return failureOf(ResponseStatus.CTL_ERR_SCM, error);
  }
}

function mountResult({ storage, index }: EngineInstance, state: ResponseState): ScmMountResult {
  return { mntpoint: storage.mount, state, instanceidx: index };
}

async function formatInstance(
  context: ServerContext,
  instance: EngineInstance,
  { reformat, replace }: StorageFormatReq,
): Promise<InstanceResult> {
  const { storage } = instance;
  try {
    await becomeFormattable(context, instance);
    const started = performance.now();
    context.log.info(`Instance ${instance.index}: starting format of SCM (${instance.config.scm.storageClass}:${storage.mount})`);
    await storage.formatScm(reformat, replace);
    context.log.info(`Instance ${instance.index}: finished format of SCM (${instance.config.scm.storageClass}:${storage.mount})`);
    const devices = await formatDevices(instance);
    const elapsed = (performance.now() - started).toFixed(1);
    context.log.info(`Format of storage for DAOS I/O Engine instance ${instance.index} (reformat: ${reformat}): ${elapsed}ms`);
    if (devices.every((device) => device.state?.status === ResponseStatus.CTL_SUCCESS)) {
      await instance.markStorageReady(replace);
    }
    return { mount: mountResult(instance, SUCCESS), devices };
  } catch (error) {
    context.log.error(`Instance ${instance.index}: format failed: ${errorMessage(error)}`);
    return { mount: mountResult(instance, failureOf(ResponseStatus.CTL_ERR_SCM, error)), devices: [] };
  }
}

/** A running engine is stopped and started again, so that it waits for the format. */
async function becomeFormattable(context: ServerContext, instance: EngineInstance): Promise<void> {
  // The system database goes with the storage it lives on. It may be open although that waits for a format: after an erase
  // that not every rank took part in.
  if (instance.index === 0) await context.ms.close();
  if (instance.state === 'AwaitFormat') return;
  await instance.stop('SIGKILL', STOP_TIMEOUT_MS);
  await instance.storage.invalidate();
  instance.start();
  if (!(await instance.waitState(['AwaitFormat'], READY_FOR_FORMAT_TIMEOUT_MS))) {
    throw new Error('the instance is not awaiting format');
  }
}

async function formatDevices(instance: EngineInstance): Promise<NvmeControllerResult[]> {
  const { storage } = instance;
  if (storage.dataPaths.length === 0) {
    return [{ pciAddr: NO_ADDRESS, state: { ...SUCCESS, info: 'no block devices configured' }, roleBits: 0 }];
  }
  const state = await storage.formatData().then(
    () => SUCCESS,
    (error: unknown) => failureOf(ResponseStatus.CTL_ERR_NVME, error),
  );
  return storage.dataPaths.map((path) => ({ pciAddr: pciAddressOfLink(path) ?? path, state, roleBits: 0 }));
}

const SUCCESS: ResponseState = { status: ResponseStatus.CTL_SUCCESS, error: '', info: '' };
const KEPT = failure(ResponseStatus.CTL_ERR_SCM, 'not reformatted, because another engine of this host cannot be', '');

function failure(status: ResponseStatus, error: string, info: string): ResponseState {
  return { status, error, info };
}

function failureOf(status: ResponseStatus, error: unknown): ResponseState {
  const resolution = (error as { resolution?: unknown }).resolution;
  return failure(status, errorMessage(error), typeof resolution === 'string' ? resolution : '');
}
