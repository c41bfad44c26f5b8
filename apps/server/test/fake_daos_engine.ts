// A program that behaves towards daos_server like daos_engine, with pools in memory only. Run as a child process.
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { DaosError } from '@daos/common';
import { DrpcModule, DrpcServer, MgmtMethod, SrvMethod, drpcCall } from '@daos/drpc';
import { encodeMetrics, telemetry } from '@daos/gurt';
import { encodeMessage, type MessageType } from '@daos/proto';
import { ACLResp } from '@daos/proto/mgmt/acl';
import {
  ListContResp,
  PoolCreateReq,
  PoolCreateResp,
  PoolDestroyReq,
  PoolDestroyResp,
  PoolDrainReq,
  PoolEvictReq,
  PoolEvictResp,
  PoolExtendReq,
  PoolGetPropResp,
  PoolQueryReq,
  PoolQueryResp,
  PoolQueryTargetResp,
  PoolReintReq,
  PoolSelfHealEvalReq,
  PoolSetPropReq,
  PoolSetPropResp,
} from '@daos/proto/mgmt/pool';
import { DaosResp, GetGroupStatusResp, GroupUpdateReq, GroupUpdateResp, SetRankReq } from '@daos/proto/mgmt/svc';
import { NotifyReadyReq } from '@daos/proto/srv/srv';
import { BioHealthReq, BioHealthResp, DevManageResp, NvmeDevState, SmdDevResp, SmdPoolResp } from '@daos/proto/ctl/smd';
import { SetLogMasksReq, SetLogMasksResp } from '@daos/proto/ctl/server';

const { values } = parseArgs({
  options: Object.fromEntries(
    ['t', 'x', 'f', 'g', 'd', 'I', 's', 'T', 'n', 'm', 'p'].map((name) => [name, { type: 'string' as const, short: name }]),
  ),
});
const option = (name: string): string => {
  const value = values[name];
  if (typeof value !== 'string') throw new Error(`option -${name} is missing`);
  return value;
};
const socketDir = option('d');
const mount = option('s');
const index = Number(option('I'));
const poolsDir = join(mount, 'fake_pools');
const trace = (line: string) => {
  process.stdout.write(`${line}\n`);
};

interface FakePool {
  ranks: number[];
  disabled: number[];
}
/** Tests put files named after a behaviour into the storage folder. */
const told = (what: string) => existsSync(join(mount, `fake_${what}`));
let setUp = false;
if (told('start_fails')) process.exit(1);

function reply<T>(type: MessageType<T>, fields: object): Uint8Array {
  return encodeMessage(type, type.fromPartial(fields));
}

/** One device for each engine, whose number is in its UUID. */
function device(): object {
  const uuid = `1111111${index}-1111-4111-8111-111111111111`;
  return { uuid, rank: index, tgtIds: [0, 1], ctrlr: { pciAddr: `/dev${index}`, devState: NvmeDevState.NORMAL } };
}

function mgmt(method: number, body: Uint8Array): Uint8Array {
  switch (method) {
    case MgmtMethod.SET_RANK:
      trace(`SET_RANK ${SetRankReq.decode(body).rank}`);
      return reply(DaosResp, {});
    case MgmtMethod.GROUP_UPDATE:
      trace(
        `GROUP_UPDATE ${GroupUpdateReq.decode(body)
          .engines.map((engine) => engine.rank)
          .join(',')}`,
      );
      return reply(GroupUpdateResp, {});
    case MgmtMethod.SET_UP:
      trace('SET_UP');
      while (told('slow_setup')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
      setUp = true;
      return reply(DaosResp, {});
    case MgmtMethod.PING_RANK:
    case MgmtMethod.PREP_SHUTDOWN:
      return reply(DaosResp, {});
    case MgmtMethod.GROUP_STATUS_GET:
      return reply(GetGroupStatusResp, { deadRanks: told('rank_1_dead') ? [1] : [] });
    case MgmtMethod.SMD_LIST_DEVS:
      return reply(SmdDevResp, { devices: [device()] });
    case MgmtMethod.SMD_LIST_POOLS:
      return reply(SmdPoolResp, { pools: [] });
    case MgmtMethod.BIO_HEALTH_QUERY:
      return reply(BioHealthResp, { devUuid: BioHealthReq.decode(body).devUuid, bioReadErrs: 3 });
    case MgmtMethod.DEV_SET_FAULTY:
      return reply(DevManageResp, { device: device() });
    case MgmtMethod.SET_LOG_MASKS:
      trace(`SET_LOG_MASKS ${JSON.stringify(SetLogMasksReq.decode(body))}`);
      return reply(SetLogMasksResp, { errors: told('masks_unknown') ? ['unknown log facility "bogus"'] : [] });
    default:
      if (!setUp) throw new DaosError('UNINIT');
      return pool(method, body);
  }
}

function pool(method: number, body: Uint8Array): Uint8Array {
  switch (method) {
    case MgmtMethod.POOL_CREATE: {
      const request = PoolCreateReq.decode(body);
      if (told('create_fails')) return reply(PoolCreateResp, { status: new DaosError('NOSPACE').status });
      if (told('create_crashes')) process.kill(process.pid, 'SIGKILL');
      savePool(request.uuid, { ranks: request.ranks, disabled: [] });
      trace(`POOL_CREATE ${request.tierBytes.join(',')} domains ${request.faultDomains.join(',')}`);
      return reply(PoolCreateResp, {
        svcLdr: request.ranks[0],
        svcReps: [request.ranks[0]],
        tgtRanks: request.ranks,
        tierBytes: request.tierBytes,
      });
    }
    case MgmtMethod.LIST_CONTAINERS:
      return reply(ListContResp, {
        containers: told('has_containers') ? [{ uuid: '11111111-1111-4111-8111-111111111111' }] : [],
      });
    case MgmtMethod.POOL_EVICT: {
      const request = PoolEvictReq.decode(body);
      if (told('evict_crashes')) process.kill(process.pid, 'SIGKILL');
      if (told('pool_busy') && request.destroy && !request.forceDestroy) {
        return reply(PoolEvictResp, { status: new DaosError('BUSY').status });
      }
      return reply(PoolEvictResp, { count: 0 });
    }
    case MgmtMethod.POOL_DESTROY: {
      if (told('destroy_fails')) return reply(PoolDestroyResp, { status: new DaosError('IO').status });
      rmSync(join(poolsDir, PoolDestroyReq.decode(body).id), { force: true });
      return reply(PoolDestroyResp, {});
    }
    case MgmtMethod.POOL_QUERY_TARGETS:
      return reply(PoolQueryTargetResp, {});
    case MgmtMethod.POOL_QUERY: {
      const request = PoolQueryReq.decode(body);
      trace(`POOL_QUERY mask ${request.queryMask}`);
      return reply(PoolQueryResp, {
        uuid: request.id,
        svcReps: request.svcRanks,
        totalTargets: 2,
        activeTargets: 2,
        rebuild: {},
        ...rankTexts(request.id),
      });
    }
    case MgmtMethod.POOL_EXCLUDE:
    case MgmtMethod.POOL_DRAIN: {
      const { id, rank, dryRun } = PoolDrainReq.decode(body);
      return changePool(id, (now) => (dryRun ? now : { ...now, disabled: [...now.disabled, rank] }));
    }
    case MgmtMethod.POOL_REINT: {
      const { id, rank, tierBytes } = PoolReintReq.decode(body);
      trace(`POOL_REINT ${rank} ${tierBytes.join(',')}`);
      return changePool(id, (now) => ({ ...now, disabled: now.disabled.filter((each) => each !== rank) }));
    }
    case MgmtMethod.POOL_EXTEND: {
      const { id, ranks, tierBytes, faultDomains } = PoolExtendReq.decode(body);
      trace(`POOL_EXTEND ${ranks.join(',')} ${tierBytes.join(',')} domains ${faultDomains.join(',')}`);
      return changePool(id, (now) => ({ ...now, ranks: [...now.ranks, ...ranks] }));
    }
    case MgmtMethod.POOL_UPGRADE:
    case MgmtMethod.POOL_REBUILD_START:
      return reply(DaosResp, {});
    case MgmtMethod.POOL_SELF_HEAL_EVAL:
      trace(`POOL_SELF_HEAL_EVAL ${PoolSelfHealEvalReq.decode(body).sysPropVal}`);
      return reply(DaosResp, {});
    case MgmtMethod.POOL_REBUILD_STOP:
      return reply(DaosResp, { status: new DaosError('NONEXIST').status });
    case MgmtMethod.POOL_SET_PROP:
      trace(
        `POOL_SET_PROP ${PoolSetPropReq.decode(body)
          .properties.map(({ number }) => number)
          .join(',')}`,
      );
      return reply(PoolSetPropResp, {});
    case MgmtMethod.POOL_GET_PROP:
      return reply(PoolGetPropResp, {});
    case MgmtMethod.POOL_GET_ACL:
      return reply(ACLResp, { acl: { entries: ['A::OWNER@:rw'], ownerUser: 'u@', ownerGroup: 'g@' } });
    default:
      throw new DaosError('NOSYS');
  }
}

function savePool(uuid: string, state: FakePool): void {
  mkdirSync(poolsDir, { recursive: true });
  writeFileSync(join(poolsDir, uuid), JSON.stringify(state));
}

function loadPool(uuid: string): FakePool {
  return JSON.parse(readFileSync(join(poolsDir, uuid), 'utf8')) as FakePool;
}

/** Answers with status 0: the responses of changes have no other field that counts. */
function changePool(uuid: string, change: (now: FakePool) => FakePool): Uint8Array {
  savePool(uuid, change(loadPool(uuid)));
  return reply(DaosResp, {});
}

function rankTexts(uuid: string): { enabledRanks: string; disabledRanks: string } {
  if (!existsSync(join(poolsDir, uuid))) return { enabledRanks: '', disabledRanks: '' };
  const { ranks, disabled } = loadPool(uuid);
  return { enabledRanks: ranks.filter((rank) => !disabled.includes(rank)).join(','), disabledRanks: disabled.join(',') };
}

const socketPath = join(socketDir, `daos_engine_${process.pid}.sock`);
const server = DrpcServer.listen(socketPath);
server.register(DrpcModule.MGMT, (method, body) => mgmt(method, body));
telemetry.gauge('fake/targets/tgt_0', { description: 'Targets' }).set(Number(option('t')));
server.register(DrpcModule.TELEMETRY, () =>
  told('metrics_garbage') ? new Uint8Array(3) : encodeMetrics({ index, metrics: telemetry.snapshot() }),
);
const stop = () => {
  void server.close().finally(() => {
    process.exit(0);
  });
};
process.once('SIGINT', stop).once('SIGTERM', stop);
if (process.env['DAOS_PARENT_WATCH'] === '1') process.stdin.once('end', stop).resume();
// Keeps the process alive.
createServer().listen(0, '127.0.0.1');
trace(`pools: ${existsSync(poolsDir) ? readdirSync(poolsDir).length : 0}`);
const ready = NotifyReadyReq.fromPartial({
  uri: `ofi+tcp://127.0.0.1:${process.env['D_PORT'] ?? '0'}`,
  nctxs: 4,
  drpcListenerSock: socketPath,
  instanceIdx: index,
  ntgts: Number(option('t')),
  incarnation: BigInt(Date.now() - Date.UTC(2021, 0, 1)) * 16_000_000n,
});
await drpcCall(join(socketDir, 'daos_server.sock'), DrpcModule.SRV, SrvMethod.NOTIFY_READY, encodeMessage(NotifyReadyReq, ready));
