/** A plugin for oxlint. Its rule `cadre/layers` refuses the imports that `layers.js` does not allow. */
const { isBuiltin } = require('node:module');
const { dirname, join, relative, resolve } = require('node:path');
const { FEATURES, LAYERS } = require('./layers');

const SOURCE = join(__dirname, '..', '..', 'src');
const TABLE = 'scripts/lint/layers.js';

/** The most specific layer comes first: one that names its feature, then the one with the longest path. */
const PATTERNS = Object.keys(LAYERS)
  .toSorted((a, b) => rankLayer(b) - rankLayer(a))
  .map((layer) => ({ layer, pattern: toPattern(layer) }));

function rankLayer(layer) {
  return /^features\/\w/.test(layer) ? Number.MAX_SAFE_INTEGER : layer.split('/').length;
}

/** A layer's name may have `*` for any folder, and `{a,b}` for alternatives. */
function toPattern(layer) {
  const source = layer.replace('*', '[^/]+').replace('{', '(').replace('}', ')').replaceAll(',', '|');
  return new RegExp(`^${source}/`);
}

/** Returns the layer and the feature of a file or of an imported path. A folder counts as its `index`. */
function locate(path) {
  const name = relative(SOURCE, path).replace(/\.[cm]?[jt]sx?$/, '');
  const layer = PATTERNS.find(({ pattern }) => pattern.test(join(name, 'index/')))?.layer;
  const [folder, feature] = name.split('/');
  return { layer, feature: folder === 'features' ? feature : undefined };
}

/** Returns the reason why the file `from` may not import `specifier`, or undefined if it may. */
function findProblem(from, specifier) {
  const { imports, runs } = LAYERS[from.layer];
  if (!specifier.startsWith('.')) {
    const name = isBuiltin(specifier) ? specifier.replace(/^(node:)?/, 'node:') : specifier;
    return runs?.refuses.test(name)
      ? `${from.layer} may not import ${specifier}: ${runs.reason}.`
      : undefined;
  }
  const to = locate(resolve(from.folder, specifier));
  if (to.layer !== from.layer && !imports.includes(to.layer))
    return `${from.layer} may not import ${to.layer ?? specifier}. Move the shared code to a lower layer of ${TABLE}, or pass it as a parameter.`;
  if (from.feature !== undefined && FEATURES.indexOf(to.feature) > FEATURES.indexOf(from.feature))
    return `${from.feature} may not import ${to.feature}, which comes later in ${TABLE}. Move the shared code to ${from.feature} or to the kernel.`;
  return undefined;
}

function create(context) {
  const from = { ...locate(context.filename), folder: dirname(context.filename) };
  const refuseFile = (message) => ({ Program: (node) => context.report({ node, message }) });
  if (from.layer === undefined) return refuseFile(`This file is in no layer. Add its folder to ${TABLE}.`);
  if (from.feature !== undefined && !FEATURES.includes(from.feature))
    return refuseFile(`Add ${from.feature} to the features in ${TABLE}, after those that it imports.`);

  function check(node) {
    const message = typeof node?.value === 'string' ? findProblem(from, node.value) : undefined;
    if (message !== undefined) context.report({ node, message });
  }

  return {
    'ImportDeclaration, ImportExpression, TSImportType': (node) => check(node.source),
    'ExportNamedDeclaration, ExportAllDeclaration': (node) => check(node.source),
    TSExternalModuleReference: (node) => check(node.expression),
    'CallExpression[callee.name="require"]': (node) => check(node.arguments[0]),
  };
}

module.exports = { meta: { name: 'cadre' }, rules: { layers: { create } } };
