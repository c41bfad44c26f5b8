'use strict';
// Gives each package the target `jest`: the command of its script `test`, run by a shell. For a script nx starts a copy of itself and npm, which
// take 0.8 s of processor time for each package.
const { readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');

function projectOf(manifest, workspaceRoot) {
  const cwd = dirname(manifest);
  const command = JSON.parse(readFileSync(join(workspaceRoot, manifest), 'utf8')).scripts?.test;
  return command ? { projects: { [cwd]: { targets: { jest: { command, options: { cwd } } } } } } : {};
}

const createNodes = [
  '{packages/*,apps/*,tests}/package.json',
  (manifests, _options, { workspaceRoot }) => manifests.map((manifest) => [manifest, projectOf(manifest, workspaceRoot)]),
];

module.exports = { createNodes };
