'use strict';
// Gives each package the target `jest`: the command of its script `test`. To run a script, nx starts itself and npm once more, which takes
// longer than the tests of many a package.
const { readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');

function projectOf(file, { workspaceRoot }) {
  const { scripts, nx } = JSON.parse(readFileSync(join(workspaceRoot, file), 'utf8'));
  if (!scripts?.test) return {};
  const cwd = dirname(file);
  const jest = { command: scripts.test, options: { cwd }, cache: true, inputs: nx?.targets?.test?.inputs ?? ['sources', '^sources'] };
  return { projects: { [cwd]: { targets: { jest } } } };
}

exports.createNodes = [
  '{packages/*,apps/*,tests}/package.json',
  (files, _options, context) => files.map((file) => [file, projectOf(file, context)]),
];
