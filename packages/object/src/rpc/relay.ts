import { defineRelay } from '@daos/cart/internal';

import { MODULE, REPLICATED_VERSION } from './common.js';
import { OBJ_CPD } from './modify.js';
import { OBJ_EC_QUERY, OBJ_QUERY_KEY } from './read.js';
import { OBJ_ACQUIRE } from './session.js';

/** In place of DAOS's collective query and punch. It also takes index 161. */
export const OBJ_RELAY = defineRelay({ name: 'OBJ_RELAY', module: MODULE, version: REPLICATED_VERSION, index: 160, callers: 'anyone' }, [
  OBJ_QUERY_KEY,
  OBJ_EC_QUERY,
  OBJ_ACQUIRE,
  OBJ_CPD.tgt,
]);
