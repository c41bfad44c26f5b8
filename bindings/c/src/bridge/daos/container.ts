import type { Container, ContainerOpenOptions, PropValues } from '@daos/client';
import {
  Acl,
  CONTAINER_LABEL_NOT_SET,
  CONTAINER_PROPERTIES,
  ContOpenFlag,
  ContProp,
  DaosError,
  PrincipalType,
  acePrincipalText,
  aceVerbose,
  aclContainerPermissions,
  contOpenFlagsValid,
  principalIsValid,
  uuidToBytes,
} from '@daos/common';
import { isExtraProperty } from '@daos/common/internal';

import type { CONTAINER, PROPERTY, SECURITY } from '../../api/functions/container.js';
import type { Arguments, Handlers } from '../../api/table.js';
import { DAOS_CONT } from '../../api/types/daos_cont.js';
import { entriesOf, propBytes, propertyName, propsByName, type PropEntry } from '../../wire/properties.js';
import { stringBytes, wordBytes } from '../../wire/values.js';
import { ATTRIBUTE_HANDLERS } from './attributes.js';
import { returnPermissions } from './permissions.js';
import { closedOnFailure, countersBytes } from './pool.js';
import { rollBack } from './rollback.js';

const [SNAPSHOT_CREATE, SNAPSHOT_OIT] = [1, 2];
/** Programs expect a query of all properties to return DAOS_PROP_CO_NUM entries. */
const DAOS_PROPERTIES = Object.values(ContProp).filter((number) => !isExtraProperty(number));

export const CONTAINER_HANDLERS: Handlers<typeof CONTAINER> = {
  daos_cont_create2: async ({ poh, uuid, props }) => uuid.write(uuidToBytes(await poh.contCreate(creationOf(props)))),
  daos_cont_create_with_label: async ({ poh, label, props, uuid }) =>
    uuid.write(uuidToBytes(await poh.contCreate({ ...creationOf(props), label }))),

  async daos_cont_open2({ poh, cont, flags, coh, info }) {
    const container = await poh.contOpen(cont, openOptionsOf(flags));
    if (!info.isNull) info.write(countersBytes(await closedOnFailure(container, container.counters())));
    coh.set(container, poh);
  },

  daos_cont_close: ({ coh }, { session }) => session.close(coh),
  daos_cont_destroy2: ({ poh, cont, force }) => poh.contDestroy(cont, { force }),
  daos_cont_local2global: ({ coh, glob }) => glob(coh.toGlobal({ selfContained: true })),
  daos_cont_global2local: async ({ poh, glob, coh }) => coh.set(await poh.contFromGlobal(glob), poh),

  async daos_cont_query({ coh, info, props: { types, result } }) {
    if (!info.isNull) info.write(countersBytes(await coh.counters()));
    if (!result.isNull) result.write(await queryProps(coh, types.length > 0 ? types : DAOS_PROPERTIES));
  },

  daos_cont_set_prop: ({ coh, props }) => coh.setProps(propsByName(props)),
  daos_cont_status_clear: ({ coh }) => coh.clearStatus(),
  daos_cont_get_acl: async ({ coh, props }) => props.write(await queryProps(coh, [ContProp.ACL, ContProp.OWNER, ContProp.OWNER_GROUP])),
  daos_cont_overwrite_acl: ({ coh, acl }) => coh.overwriteAcl(acl.format()),
  daos_cont_update_acl: ({ coh, acl }) => coh.updateAcl(acl.format()),

  daos_cont_delete_acl({ coh, type, name = '' }) {
    const prefix = type === PrincipalType.USER ? 'u:' : type === PrincipalType.GROUP ? 'g:' : '';
    if (prefix && name && !principalIsValid(name)) throw new DaosError('NONEXIST', `no entry can have the principal "${name}"`);
    return coh.deleteAcl(prefix + acePrincipalText({ principalType: type, principal: name }));
  },

  daos_cont_set_owner: (args) => setOwner(args, false),
  daos_cont_set_owner_no_check: (args) => setOwner(args, true),
  daos_cont_get_perms: (args) => returnPermissions(args, ContProp, aclContainerPermissions),
  daos_cont_list_attr: ATTRIBUTE_HANDLERS.list,
  daos_cont_get_attr: ATTRIBUTE_HANDLERS.get,
  daos_cont_set_attr: ATTRIBUTE_HANDLERS.set,
  daos_cont_del_attr: ATTRIBUTE_HANDLERS.remove,
  daos_cont_alloc_oids: async ({ coh, count, first }) => first.set(await coh.allocOids(count)),
  daos_cont_aggregate: ({ coh, epoch }) => coh.aggregate(epoch),
  daos_cont_rollback: ({ coh, epoch }, { session }) => rollBack(coh, epoch, session.signal),

  daos_cont_create_snap: async ({ coh, epoch, name }) => epoch.set(await coh.createSnapshot({ name: name || undefined })),

  async daos_cont_create_snap_opt({ coh, epoch, name, options }) {
    if (options < SNAPSHOT_CREATE || options > (SNAPSHOT_CREATE | SNAPSHOT_OIT))
      throw new DaosError('INVAL', `invalid snapshot options ${options}`);
    if (options & SNAPSHOT_CREATE) epoch.set(await coh.createSnapshot({ name: name || undefined }));
    else if (name) epoch.set(await coh.findSnapshot(name));
    if (options & SNAPSHOT_OIT) await coh.oitCreate(epoch.bigint);
  },

  async daos_cont_list_snap({ coh, nr, epochs, names, anchor }) {
    const found = await coh.snapshots();
    epochs.write(wordBytes(found.map(({ epoch }) => epoch)).subarray(0, epochs.capacity));
    const fitting = found.slice(0, Math.floor(names.capacity / DAOS_CONT.constants.DAOS_SNAPSHOT_MAX_LEN));
    names.write(stringBytes(fitting.map(({ name = '' }) => name)));
    nr.set(found.length);
    anchor.moveTo(undefined);
  },

  daos_cont_destroy_snap: ({ coh, range }) => coh.destroySnapshot(range),
  daos_cont_snap_oit_create: async ({ coh, epoch, name }) => coh.oitCreate(name ? await coh.findSnapshot(name) : epoch),
  daos_cont_snap_oit_destroy: ({ coh, oh }) => coh.oitDestroy(oh.epoch),
};

export const SECURITY_HANDLERS: Handlers<typeof SECURITY> = {
  daos_acl_from_strs: ({ texts, acl }) => acl.write(Acl.parse(texts).encode()),

  daos_acl_to_strs({ acl, texts, count }) {
    texts.write(stringBytes(acl.format()));
    count.set(acl.entries.length);
  },

  daos_ace_str_get_verbose: ({ text, buffer }) => buffer.write(stringBytes([aceVerbose(text)])),

  // Reading the argument has validated it.
  daos_acl_validate: () => undefined,
};

export const PROPERTY_HANDLERS: Handlers<typeof PROPERTY> = {
  daos_prop_from_str({ text, props }) {
    const entries = text.bytes
      .toString()
      .replace(/[;,]$/, '')
      .split(/[;,]/)
      .map((pair) => {
        const [, name = '', value = ''] = /^([^:]+):(.+)$/.exec(pair) ?? [];
        const property = CONTAINER_PROPERTIES.find(name);
        if (!property) throw new DaosError('INVAL', `"${pair}" is not NAME:VALUE of a container property`);
        return { type: property.number, value: property.parse(value) };
      });
    props.write(propBytes(entries));
  },
};

/** The properties of a new container, with the label apart. A list that was queried from an unlabeled container has a placeholder. */
export function creationOf(entries: readonly PropEntry[]): { label?: string; props: PropValues } {
  const { label, ...props } = propsByName(entries);
  return typeof label === 'string' && label !== CONTAINER_LABEL_NOT_SET ? { label, props } : { props };
}

function openOptionsOf(flags: number): ContainerOpenOptions {
  if (!contOpenFlagsValid(flags)) throw new DaosError('INVAL', `invalid open flags 0x${flags.toString(16)}`);
  const has = (bits: number): boolean => (flags & bits) !== 0;
  return {
    mode: has(ContOpenFlag.RO) ? 'ro' : has(ContOpenFlag.RW) ? 'rw' : 'ex',
    evict: has(ContOpenFlag.EVICT | ContOpenFlag.EVICT_ALL),
    force: has(ContOpenFlag.FORCE),
    keepTimes: has(ContOpenFlag.RO_MDSTATS),
  };
}

async function queryProps(container: Container, types: readonly number[]): Promise<Buffer> {
  const found = await container.getProps(types.map(propertyName));
  return propBytes(
    entriesOf(
      types,
      found.filter(({ name, value }) => name !== 'label' || value !== CONTAINER_LABEL_NOT_SET),
    ),
  );
}

function setOwner({ coh, user, group }: Arguments<typeof CONTAINER.daos_cont_set_owner.parameters>, noCheck: boolean): Promise<void> {
  return coh.setOwner({ ...(user !== undefined && { user }), ...(group !== undefined && { group }), noCheck });
}
