import { ACTIONS, ACTIONS_BY_NAME, UNPERFORMED_ACTIONS, pairOf, type Action } from '../src/access/actions.js';

const entries = Object.entries(ACTIONS);
const withRisk = (...risks: string[]) => entries.flatMap(([name, { risk }]) => (risks.includes(risk) ? name : [])).sort();

describe('the table of actions', () => {
  it('has a class for each action that a policy can name, and none for those that are never performed', () => {
    expect([...ACTIONS_BY_NAME.values()].filter((action) => !ACTIONS[action]?.risk)).toEqual([]);
    expect(UNPERFORMED_ACTIONS.filter((name) => name in ACTIONS)).toEqual([]);
    expect(entries.flatMap(([name]) => pairOf(name as Action)).filter((name) => !(name in ACTIONS))).toEqual([]);
  });

  it('takes no change for harmless, except for those that were examined', () => {
    expect(withRisk('none', 'reads').filter((name) => !/^(Get|List)/.test(name))).toEqual(['PutBucketCORS', 'PutBucketTagging']);
    expect(entries.filter(([name, { need }]) => /^(Get|List)/.test(name) !== (need === 'read'))).toEqual([]);
  });

  it('names all that can destroy a version', () => {
    expect(withRisk('purges', 'purgesByRule', 'purgesBySetting')).toEqual([
      'DeleteObjectVersion',
      'PutBucketVersioning',
      'PutLifecycleConfiguration',
      'PutObjectTagging',
      'PutObjectVersionTagging',
    ]);
  });
});
