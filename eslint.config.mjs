// The rules that need types are in .oxlintrc.json: oxlint checks them in a tenth of the time.
import eslint from '@eslint/js';
import tseslint from 'typescript-eslint';

import betweenFiles from './scripts/eslint_rules.mjs';
import { IMPORTABLE, MAY_IMPORT, checkLayerTable } from './scripts/layers.mjs';

checkLayerTable(import.meta.dirname);

const IGNORED = ['**/dist/', '**/build/', '**/node_modules/', '**/gen/', '.nx/', '.daos/', 'release/', '**/*.d.ts'];

/** An RPC that does not say who may call it would be open to everybody. */
const RPC_WITHOUT_CALLERS = {
  selector: 'CallExpression[callee.name=/^define(OneWay|Service)?Rpc$/] > ObjectExpression:not(:has(> Property[key.name="callers"]))',
  message: "Say who may call the RPC: `callers: 'servers'` or `callers: 'anyone'`.",
};
const DEFAULT_EXPORT = { selector: 'ExportDefaultDeclaration', message: 'No default exports: name what you export.' };

/** One configuration per folder of the layer table; a more specific folder overrides the one above it. */
function layerRules() {
  const folders = Object.entries(MAY_IMPORT).sort(([a], [b]) => a.length - b.length);
  return folders.map(([folder, allowed]) => {
    const own = folder.split('/')[1];
    const forbidden = IMPORTABLE.filter((name) => !allowed.includes(name) && name.split('/')[0] !== own);
    const halves = /\/src\/dc$/.test(folder)
      ? [{ regex: '(^|/)ds(/|$)', message: 'A client half (dc) may not import a server half (ds).' }]
      : [];
    return {
      files: [folder.includes('/src') ? `${folder}/**/*.ts` : `${folder}/src/**/*.ts`],
      rules: {
        'no-restricted-imports': [
          'error',
          {
            patterns: [
              ...forbidden.map((name) => ({
                regex: `^@daos/${name}(/|$)`,
                message: `${folder} may not import @daos/${name}: see the layer table in scripts/layers.mjs.`,
              })),
              ...halves,
            ],
          },
        ],
      },
    };
  });
}

export default tseslint.config(
  { ignores: IGNORED },
  eslint.configs.recommended,
  ...tseslint.configs.strict,
  ...tseslint.configs.stylistic,
  {
    files: ['**/*.{ts,tsx}'],
    rules: {
      '@typescript-eslint/consistent-type-imports': ['error', { disallowTypeAnnotations: false }],
      '@typescript-eslint/no-invalid-void-type': 'off',
      // Indexed loops are for hot paths.
      '@typescript-eslint/prefer-for-of': 'off',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
      eqeqeq: 'error',
      'no-restricted-syntax': ['error', DEFAULT_EXPORT],
    },
  },
  ...layerRules(),
  {
    files: ['**/*.ts'],
    plugins: { daos: betweenFiles },
    rules: {
      'daos/no-import-circle': 'error',
      'max-lines': ['warn', { max: 400, skipBlankLines: true, skipComments: true }],
    },
  },
  {
    files: ['{packages,apps}/*/src/**/*.ts'],
    rules: { 'no-restricted-syntax': ['error', DEFAULT_EXPORT, RPC_WITHOUT_CALLERS] },
  },
  { files: ['**/src/**/*.ts'], rules: { 'daos/max-files': ['warn', 18] } },
  {
    files: ['**/*.mjs'],
    languageOptions: {
      globals: {
        process: 'readonly',
        console: 'readonly',
        Buffer: 'readonly',
        setTimeout: 'readonly',
        clearTimeout: 'readonly',
        setInterval: 'readonly',
        clearInterval: 'readonly',
        URL: 'readonly',
        performance: 'readonly',
        AbortController: 'readonly',
        setImmediate: 'readonly',
      },
    },
  },
  // Only `require` is lazy, synchronous and visible to a bundler.
  { files: ['**/*.cts'], rules: { '@typescript-eslint/no-require-imports': 'off' } },
  {
    files: ['**/test/**/*.ts'],
    rules: {
      '@typescript-eslint/no-non-null-assertion': 'off',
      '@typescript-eslint/no-empty-function': 'off',
      'no-restricted-properties': [
        'error',
        {
          object: 'Math',
          property: 'random',
          message: 'Tests run the same seeds every time: seededRandom with seedsOf of @daos/gurt/testing.',
        },
      ],
    },
  },
);
