import { SECRET_BYTES } from '@daos/cart';

import { fabricSecretOf, makeFabricSecret } from '../src/system/fabric_secret.js';
import { checkAttributeKeys, readAttributes } from '../src/system/properties.js';
import { SystemState } from '../src/system/system_state.js';

/** As a server of an older version has left it. */
const OLD = { schemaVersion: 0, version: 7, nextRank: 1, mapVersion: 3, members: [], pools: [], attributes: { user: 'x' } };

describe('the secret of a system', () => {
  const state = SystemState.restore(OLD);
  const change = makeFabricSecret(state);

  it('is made once, also for a system that was made without', () => {
    expect(fabricSecretOf(state)).toHaveLength(0);
    state.apply(change!);
    expect(fabricSecretOf(state)).toHaveLength(SECRET_BYTES);
    expect(makeFabricSecret(state)).toBeUndefined();
    expect(makeFabricSecret(SystemState.restore(state.snapshot()))).toBeUndefined();
  });

  it('is another one for each system', () => {
    expect(makeFabricSecret(SystemState.restore(OLD))).not.toEqual(change);
  });

  it('is no attribute that administrators see or set', () => {
    const keys = [...state.attributes.keys()].filter((name) => name !== 'user');
    expect(keys.length).toBeGreaterThan(0);
    expect(readAttributes(state.attributes, [])).toEqual({ user: 'x' });
    for (const key of keys) {
      expect(() => readAttributes(state.attributes, [key])).toThrow(/unable to find/);
      expect(() => checkAttributeKeys([key])).toThrow(/reserved/);
    }
  });
});
