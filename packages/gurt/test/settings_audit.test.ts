import { auditSettings, schemaKeys } from '../src/testing/settings_audit.js';

const EXISTING = 'packages/gurt: lists the keys of a schema';

describe('audit of settings', () => {
  it('lists the keys of a schema, through sections and lists of sections', () => {
    const schema = {
      properties: { a: {}, names: { items: {} }, tiers: { items: { properties: { size: {}, tls: { properties: { key: {} } } } } } },
    };
    expect(schemaKeys(schema)).toEqual(['a', 'names', 'tiers[].size', 'tiers[].tls.key']);
  });

  it('accepts a setting with a test, and one in a section that has no effect', () => {
    expect(auditSettings({ settings: ['a', 'b.c'], noEffect: { b: {} }, tests: { a: EXISTING } })).toEqual([]);
  });

  it('reports settings that are unaccounted for, contradictions, stale entries and tests that do not exist', () => {
    const problems = auditSettings({
      settings: ['new', 'partial', 'both', 'renamed'],
      noEffect: { partial: { when: () => true }, both: {}, removed: {} },
      tests: { both: EXISTING, renamed: 'packages/gurt: a title that no test has' },
    });
    expect(problems).toEqual([
      'new has no test of its effect, and is not declared to have none',
      'partial has no test of its effect, and is not declared to have none',
      'both is declared to have no effect, but has a test of one',
      'removed is not a setting',
      'there is no test "packages/gurt: a title that no test has"',
    ]);
  });
});
