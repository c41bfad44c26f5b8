import { ContLayout, containerLayoutByName, containerLayoutName, isUuid, uuidToBytes, type Uuid } from '@daos/common';
import {
  decodeContainerLink,
  dfsContCreate,
  dunsCreateLinked,
  dunsDestroyPath,
  dunsLinkCont,
  dunsResolvePath,
  type DunsPath,
} from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import type { DUNS } from '../../api/functions/duns.js';
import type { Handlers } from '../../api/table.js';
import { DAOS_UNS } from '../../api/types/daos_uns.js';
import type { Region } from '../../wire/frame.js';
import { StructView } from '../../wire/struct.js';
import { creationOf } from '../daos/container.js';
import { formatOf, posixCreationOf } from './mount.js';

const ATTR = DAOS_UNS.structs['struct duns_attr_t'];
const [NO_PREFIX, NO_REVERSE_LOOKUP, NO_CHECK_PATH] = [1, 2, 4];

export const DUNS_HANDLERS: Handlers<typeof DUNS> = {
  async duns_create_path({ poh, path, attr: { struct, props } }) {
    const attr = new StructView(ATTR, struct.bytes);
    const layout = attr.bigint('da_type');
    const isUri = path.startsWith('daos://');
    const label = isUri ? dunsResolvePath(path).container : undefined;
    const named = label === undefined ? {} : { label };
    const create = (): Promise<Uuid> => {
      if (layout === ContLayout.POSIX) return dfsContCreate(poh, { ...formatOf(attr), ...posixCreationOf(props), ...named });
      const creation = creationOf(props);
      return poh.contCreate({ ...creation, props: { ...creation.props, layout_type: layout }, ...named });
    };
    const container = await (isUri ? create() : dunsCreateLinked(poh, path, containerLayoutName(layout), create));
    returnPlace(struct, { pool: poh.uuid, container });
  },

  duns_resolve_path({ path, attr: { struct, relativePath } }) {
    const attr = new StructView(ATTR, struct.bytes);
    const flags = attr.number('da_flags');
    const found = dunsResolvePath(path, {
      noPrefix: (flags & NO_PREFIX) !== 0 || attr.number('da_no_prefix') !== 0,
      noReverseLookup: (flags & NO_REVERSE_LOOKUP) !== 0,
      noCheckPath: (flags & NO_CHECK_PATH) !== 0,
    });
    returnPlace(struct, found);
    if (found.path !== '/') relativePath.write(encodeByteText(found.path));
  },

  duns_destroy_path: ({ poh, path }) => dunsDestroyPath(poh, path),

  async duns_link_cont({ poh, cont, path }) {
    await using container = await poh.contOpen(cont);
    await dunsLinkCont(poh, container, path);
  },

  duns_parse_attr: ({ value, attr }) => returnPlace(attr, decodeContainerLink(value.bytes, '')),
};

function returnPlace(region: Region, { pool, container = '', type }: Omit<DunsPath, 'path'>): void {
  const bytesOf = (id: string): Uint8Array | undefined => (isUuid(id) ? uuidToBytes(id) : undefined);
  new StructView(ATTR, region.bytes).set({
    da_type: type === undefined ? undefined : containerLayoutByName(type),
    da_pool: pool,
    da_cont: container,
    da_puuid: bytesOf(pool),
    da_cuuid: bytesOf(container),
  });
  region.commit();
}
