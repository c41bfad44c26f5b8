/**
 * RPCs of the object module, numbered as in DAOS. Object data never travels inside a body: the values of an update
 * and the records of a fetch ride behind it, back to back in the order of the descriptors.
 */
export {
  IODS_MAX,
  ObjFlag,
  type HeadIn,
  type ObjAnswer,
  type ObjHead,
  type ObjIod,
  type ObjUpdateIn,
  type ObjValuesIn,
} from './rpc/common.js';
export * from './rpc/group.js';
export * from './rpc/modify.js';
export * from './rpc/read.js';
export * from './rpc/session.js';

/** @deprecated Programs may know the RPCs of replicated objects by these names, too. */
export {
  OBJ_REPLICATED_PUNCH as OBJ_COPIES_PUNCH,
  OBJ_REPLICATED_PUNCH_AKEYS as OBJ_COPIES_PUNCH_AKEYS,
  OBJ_REPLICATED_PUNCH_DKEYS as OBJ_COPIES_PUNCH_DKEYS,
  OBJ_REPLICATED_UPDATE as OBJ_COPIES_UPDATE,
  type ReplicatedRpc as CopiesRpc,
} from './rpc/modify.js';
