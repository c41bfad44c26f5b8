import type { Container, PropValue } from '@daos/client';
import { CONTAINER_PROPERTIES, DaosError, noEffectNotices, type Property } from '@daos/common';
import { isExtraProperty } from '@daos/common/internal';
import { ContextError, formatTable, parseKeys } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { containerTarget, failAs, withContainer, type ContainerTarget } from '../session.js';
import { SHOWN_PROPERTIES, parsePropertyList, propertyNotices } from './property_names.js';

/** `daos container get-prop`. */
export async function runGet(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const list = propertyList(context, target);
  const wanted = typeof list === 'string' ? parseKeys(list) : SHOWN_PROPERTIES.map((property) => property.name);
  const print = async (container: Container): Promise<VerbResult> => {
    const shown = wanted.map((name) => knownProperty(name, target.name));
    const found = await container
      .getProps(undefined, { signal: context.signal })
      .catch(failAs(`failed to fetch properties for container ${target.name}`));
    const byName = new Map(found.map((prop) => [CONTAINER_PROPERTIES.find(prop.name)?.name ?? prop.name, prop]));
    const values = shown
      .sort((a, b) => SHOWN_PROPERTIES.indexOf(a) - SHOWN_PROPERTIES.indexOf(b))
      .flatMap((property) => {
        // one that DAOS lacks is listed only when it is set, or asked for
        const isUnset = isExtraProperty(property.number) && typeof list === 'string';
        const prop = byName.get(property.name) ?? (isUnset ? { value: 0n } : undefined);
        return prop ? [{ property, ...shownValue(property, prop.value) }] : [];
      });
    const rows = values.map(({ property, text }) => ({ Name: `${property.description} (${property.name})`, Value: text }));
    context.io.print(`Properties for container ${target.name}\n${formatTable(['Name', 'Value'], rows)}`);
    return { json: values.map(({ property, json }) => ({ value: json, name: property.name, description: property.description })) };
  };
  return withContainer(context, target, 'ro', print, { force: true });
}

/** `daos container set-prop`. */
export async function runSet(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const list = propertyList(context, target);
  if (typeof list !== 'string') throw new UsageError('property name and value are required');
  const props = parsePropertyList(list, 'set');
  const { signal } = context;
  const force = context.options.force === true;
  if (force && Object.keys(props).join() !== 'status')
    throw new UsageError('--force applies to status:healthy only; set other properties separately');
  const set = (container: Container): Promise<void> =>
    (force ? container.clearStatus({ signal, force }) : container.setProps(props, { signal })).catch((error: unknown) => {
      // DER_BUSY is printed without its detail, which says what to wait for
      const reason = error instanceof DaosError && error.der === 'BUSY' ? error.detail : 'failed to set container properties';
      throw new ContextError(`failed to set properties on container ${target.name}`, new ContextError(reason, error));
    });
  // `status:healthy` is for those that nobody can open otherwise
  await withContainer(context, target, 'rw', set, { force: true });
  for (const notice of propertyNotices(props)) context.io.notice(notice);
  context.io.print('Properties were successfully set\n');
  return undefined;
}

/** The argument, else the deprecated flag. */
function propertyList({ options, io }: VerbContext, { rest: [argument] }: ContainerTarget): unknown {
  const superseded = {
    reason: 'the list in the arguments is used',
    when: () => argument !== undefined && options.properties !== undefined,
  };
  for (const notice of noEffectNotices('--properties', superseded)) io.notice(notice);
  return argument ?? options.properties;
}

function knownProperty(name: string, container: string): Property {
  const found = CONTAINER_PROPERTIES.find(name);
  if (found) return found;
  const valid = SHOWN_PROPERTIES.map((property) => property.name).join(',');
  const unknown = new Error(`properties: unknown property ${JSON.stringify(name)} (valid: ${valid})`);
  throw new ContextError(`failed to fetch properties for container ${container}`, unknown);
}

/** The library gives values as texts or as numbers; both are shown alike. */
function shownValue(property: Property, value: PropValue['value']): { text: string; json: unknown } {
  const typed = typeof value === 'string' && typeof property.defaultValue !== 'string' ? parsed(property, value) : value;
  return { text: property.format(typed), json: property.toJson(typed) };
}

function parsed(property: Property, text: string): PropValue['value'] {
  try {
    return property.parse(text);
  } catch (error) {
    if (error instanceof DaosError) return text;
    throw error;
  }
}
