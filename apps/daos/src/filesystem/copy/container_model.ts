import type { Container, PropValue, PropValues } from '@daos/client';
import { Acl, CONTAINER_PROPERTIES, aceParse, isDaosError } from '@daos/common';
import type { DfsContCreateOptions } from '@daos/dfs';

/** How a container keeps its data. Other properties name it, belong to its contents, or come from its pool. */
const COPIED_PROPERTIES = [
  'cksum',
  'cksum_size',
  'srv_cksum',
  'rd_fac',
  'rd_lvl',
  'ec_cell_sz',
  'compression',
  'encryption',
  'dedup',
  'dedup_threshold',
];
const OWNER_ENTRY = 'A::OWNER@:rwdtTaAo';

/** What a container made for a copy takes from that of the source: properties, access control and user attributes. */
export async function optionsLike(source: Container, signal: AbortSignal): Promise<DfsContCreateOptions> {
  const [props, access, names] = await Promise.all([
    source.getProps(COPIED_PROPERTIES, { signal }),
    accessLike(source, signal),
    source.listAttrs({ signal }),
  ]);
  const values = names.length > 0 ? await source.getAttrs(names, { signal }) : [];
  return {
    props: { ...Object.fromEntries(props.map((prop) => [prop.name, textOf(prop)])), ...access },
    attrs: Object.fromEntries(values.map((value, i) => [names[i], value])),
  };
}

/** As `optionsLike`, from saved properties. Without a saved ACL, only the owner has access. */
export function optionsFrom(saved: PropValues, attrs: Readonly<Record<string, Uint8Array>>): DfsContCreateOptions {
  const { acl, group } = saved;
  const props = Object.entries(saved).filter(([name]) => COPIED_PROPERTIES.includes(name));
  return {
    props: {
      ...Object.fromEntries(props.map(([name, value]) => [name, textOf({ name, value })])),
      acl: withOwnerAccess(typeof acl === 'object' ? acl : []),
      ...(typeof group === 'string' && { group }),
    },
    attrs,
  };
}

/**
 * A private container must not become a copy that others can read. The user who makes the copy owns it and may fill it, also when
 * the source is read-only. The default list stands where that of the source may not be read.
 */
async function accessLike(source: Container, signal: AbortSignal): Promise<Record<string, string>> {
  try {
    const { entries, group } = await source.getAcl({ signal });
    return { acl: withOwnerAccess(entries), group };
  } catch (error) {
    if (isDaosError(error, 'NO_PERM')) return {};
    throw error;
  }
}

function withOwnerAccess(entries: readonly string[]): string {
  return Acl.of(entries.map(aceParse))
    .with([aceParse(OWNER_ENTRY)])
    .format()
    .join(',');
}

/** A value as `contCreate` takes it. JSON has it exact, where tables round sizes. */
function textOf({ name, value }: PropValue): string {
  return String(CONTAINER_PROPERTIES.find(name)?.toJson(value) ?? value);
}
