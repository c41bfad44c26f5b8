import { assert } from '@daos/gurt';
import { checkPoolHandle, poolHasBounds, servePoolRpc, type PoolService, type PoolSystem, type ServiceContext } from '@daos/pool/ds';
import { propsFromWire, propsToWire } from '@daos/pool/rpc';

import {
  CONT_ACL_DELETE,
  CONT_ACL_UPDATE,
  CONT_ATTR_DEL,
  CONT_ATTR_GET,
  CONT_ATTR_LIST,
  CONT_ATTR_SET,
  CONT_CLOSE,
  CONT_CREATE,
  CONT_DESTROY,
  CONT_DESTROY_BYLABEL,
  CONT_EPOCH_AGGREGATE,
  CONT_FILE_OID_ALLOC,
  CONT_OID_ALLOC,
  CONT_OPEN,
  CONT_OPEN_BYLABEL,
  CONT_OPEN_CELLS,
  CONT_OPEN_RECONNECTING,
  CONT_PROP_SET,
  CONT_PROP_SET_BYLABEL,
  CONT_QUERY,
  CONT_REWRITE_ABORT,
  CONT_REWRITE_BEGIN,
  CONT_REWRITE_END,
  CONT_SNAP_CREATE,
  CONT_SNAP_CREATE_NAMED,
  CONT_SNAP_DESTROY,
  CONT_SNAP_LIST,
  CONT_SNAP_LIST_NAMED,
  CONT_SPACE_QUERY,
  CONT_USAGE_QUERY,
  POOL_FILTER_CONT,
} from '../rpc.js';
import { CONT_SNAP_HOLD, CONT_SNAP_LIST_HELD } from '../hold_rpc.js';
import type { ContInfo } from '../types.js';
import type { ContService } from './cont_service.js';
import { contCreate } from './ops/create.js';
import { contDestroy } from './ops/destroy.js';
import { contFilter } from './ops/filter.js';
import {
  contAllocOids,
  contDelAttrs,
  contDeleteAcl,
  contGetAttrs,
  contListAttrs,
  contQuery,
  contSetAttrs,
  contSetProps,
  contSetPropsAsAdmin,
  contUpdateAcl,
  contUsage,
} from './ops/metadata.js';
import {
  contAggregate,
  contChangeHold,
  contCreateSnapshot,
  contDestroySnapshot,
  contListNamedSnapshots,
  contListSnapshots,
} from './ops/snapshots.js';
import type { HandleRef } from './ops/open_handle.js';
import { contClose, contOpen, type OpenParams } from './ops/open.js';
import { contBeginRewrite, contEndRewrite } from './snapshot/rewrite.js';
import { serveContainerTargets } from './target_handlers.js';

/** Container services by the pool services that carry them. */
export type ContServices = WeakMap<PoolService, ContService>;

/** Registers everything that the container module serves in the system xstream. */
export function serveContainers(system: PoolSystem, services: ContServices): void {
  const of = ({ service }: ServiceContext<unknown>): ContService => {
    const containers = services.get(service);
    assert(containers, 'every pool service carries a container service');
    return containers;
  };
  serveLifecycle(system, of);
  serveMetadata(system, of);
  serveAttrs(system, of);
  serveSnapshots(system, of);
  serveContainerTargets(system, of);
}

/** Finds the container service that a request is for. */
export type FindContService = (context: ServiceContext<unknown>) => ContService;

function ref({ body }: { readonly body: { readonly container: string; readonly contHandle: string } }): HandleRef {
  return { container: body.container, handle: body.contHandle };
}

function serveLifecycle(system: PoolSystem, of: FindContService): void {
  servePoolRpc(system, CONT_CREATE, async (context) => {
    const {
      request,
      body: { container, label, props },
    } = context;
    await contCreate(of(context), request, {
      poolHandle: request.handle,
      container,
      label,
      props: propsFromWire(props),
    });
    return { body: {} };
  });
  const open = async (
    context: ServiceContext<{ contHandle: string; flags: number }>,
    container: OpenParams['container'],
    reconnecting?: OpenParams['reconnecting'],
  ) => {
    const { request, body } = context;
    const opened = await contOpen(of(context), request, {
      poolHandle: request.handle,
      container,
      handle: body.contHandle,
      flags: body.flags,
      reconnecting,
    });
    return { body: { ...opened, info: infoToWire(opened.info) } };
  };
  servePoolRpc(system, CONT_OPEN, (context) => open(context, context.body.container));
  servePoolRpc(system, CONT_OPEN_BYLABEL, (context) => open(context, { label: context.body.label }));
  servePoolRpc(system, CONT_OPEN_CELLS, (context) => open(context, context.body.container ?? { label: context.body.label }));
  servePoolRpc(system, CONT_OPEN_RECONNECTING, (context) => {
    const { container, label, replaces } = context.body;
    return open(context, container ?? { label }, { replaces });
  });
  servePoolRpc(system, CONT_CLOSE, async (context) => {
    await contClose(of(context), context.request, context.body.container, context.body.contHandle);
    return { body: {} };
  });
  servePoolRpc(system, CONT_DESTROY, async (context) => {
    const {
      request,
      body: { container, force },
    } = context;
    await contDestroy(of(context), request, { poolHandle: request.handle, container, force });
    return { body: {} };
  });
  servePoolRpc(system, CONT_DESTROY_BYLABEL, async (context) => {
    const {
      request,
      body: { label, force },
    } = context;
    await contDestroy(of(context), request, { poolHandle: request.handle, container: { label }, force });
    return { body: {} };
  });
}

function serveMetadata(system: PoolSystem, of: FindContService): void {
  servePoolRpc(system, CONT_QUERY, async (context) => {
    const { info, props } = await contQuery(of(context), ref(context), context.body.props);
    return { body: { info: infoToWire(info), props: propsToWire(props) } };
  });
  servePoolRpc(system, CONT_SPACE_QUERY, async (context) => ({
    body: await contUsage(of(context), ref(context), context.body.needsQuota),
  }));
  servePoolRpc(system, CONT_USAGE_QUERY, async (context) => ({
    body: await contUsage(of(context), ref(context), context.body.needsQuota),
  }));
  servePoolRpc(system, CONT_PROP_SET, async (context) => {
    await contSetProps(of(context), context.request, ref(context), propsFromWire(context.body.props));
    return { body: {} };
  });
  servePoolRpc(
    system,
    CONT_PROP_SET_BYLABEL,
    async (context) => {
      const { container, label = '', props } = context.body;
      await contSetPropsAsAdmin(of(context), context.request, container ?? { label }, propsFromWire(props));
      return { body: {} };
    },
    { serverOnly: true },
  );
  servePoolRpc(system, POOL_FILTER_CONT, async (context) => {
    await checkPoolHandle(context);
    return { body: { containers: (await contFilter(of(context), context.body)).map(infoToWire) } };
  });
  servePoolRpc(system, CONT_ACL_UPDATE, async (context) => {
    await contUpdateAcl(of(context), context.request, ref(context), context.body.entries);
    return { body: {} };
  });
  servePoolRpc(system, CONT_ACL_DELETE, async (context) => {
    await contDeleteAcl(of(context), context.request, ref(context), context.body.principal);
    return { body: {} };
  });
  servePoolRpc(system, CONT_FILE_OID_ALLOC, async (context) => {
    return { body: { lo: await contAllocOids(of(context), ref(context), 1n), hasBounds: await poolHasBounds(system, context.service) } };
  });
  servePoolRpc(system, CONT_OID_ALLOC, async (context) => {
    return { body: { first: await contAllocOids(of(context), ref(context), context.body.count) } };
  });
}

function serveAttrs(system: PoolSystem, of: FindContService): void {
  servePoolRpc(system, CONT_ATTR_LIST, async (context) => {
    return { body: { names: await contListAttrs(of(context), ref(context)) } };
  });
  servePoolRpc(system, CONT_ATTR_GET, async (context) => {
    return { body: { values: await contGetAttrs(of(context), ref(context), context.body.names) } };
  });
  servePoolRpc(system, CONT_ATTR_SET, async (context) => {
    await contSetAttrs(of(context), context.request, ref(context), context.body.attrs);
    return { body: {} };
  });
  servePoolRpc(system, CONT_ATTR_DEL, async (context) => {
    await contDelAttrs(of(context), context.request, ref(context), context.body.names);
    return { body: {} };
  });
}

function serveSnapshots(system: PoolSystem, of: FindContService): void {
  servePoolRpc(system, CONT_SNAP_LIST, async (context) => {
    return { body: { epochs: await contListSnapshots(of(context), ref(context)) } };
  });
  servePoolRpc(system, CONT_SNAP_CREATE, async (context) => {
    return { body: { epoch: await contCreateSnapshot(of(context), context.request, ref(context)) } };
  });
  servePoolRpc(system, CONT_SNAP_LIST_NAMED, async (context) => {
    return { body: { snapshots: await contListNamedSnapshots(of(context), ref(context)) } };
  });
  servePoolRpc(system, CONT_SNAP_LIST_HELD, async (context) => {
    return { body: { snapshots: await contListNamedSnapshots(of(context), ref(context)) } };
  });
  servePoolRpc(system, CONT_SNAP_HOLD, async (context) => {
    await contChangeHold(of(context), context.request, ref(context), context.body);
    return { body: {} };
  });
  servePoolRpc(system, CONT_SNAP_CREATE_NAMED, async (context) => {
    return { body: { epoch: await contCreateSnapshot(of(context), context.request, ref(context), context.body.name) } };
  });
  servePoolRpc(system, CONT_SNAP_DESTROY, async (context) => {
    await contDestroySnapshot(of(context), context.request, ref(context), context.body.epoch);
    return { body: {} };
  });
  servePoolRpc(system, CONT_REWRITE_BEGIN, async (context) => ({ body: await contBeginRewrite(of(context), ref(context), context.body) }));
  servePoolRpc(system, CONT_REWRITE_ABORT, async (context) => ({ body: await of(context).undos.abort(ref(context), context.body) }));
  servePoolRpc(system, CONT_REWRITE_END, async (context) => {
    await contEndRewrite(of(context), context.request, ref(context), context.body.name);
    return { body: {} };
  });
  servePoolRpc(system, CONT_EPOCH_AGGREGATE, async (context) => {
    await contAggregate(of(context), context.request, ref(context), context.body.epoch);
    return { body: {} };
  });
}

function infoToWire({ label, ...info }: ContInfo) {
  return label === undefined ? info : { ...info, label };
}
