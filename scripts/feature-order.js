// A rule for oxlint: features import each other in one direction. `no-restricted-imports` cannot check this,
// because a file has only one setting of that rule, which its layer uses.
const { dirname, join, relative, resolve, sep } = require('node:path');

const FEATURES = join(__dirname, '..', 'src', 'features');

/** Returns undefined for a path outside the features. */
function featureOf(path) {
  const [folder] = relative(FEATURES, path).split(sep);
  return folder === '..' ? undefined : folder;
}

/** The options list all features. A feature may import those before it. */
function create(context) {
  const { filename, options: order } = context;
  const feature = featureOf(filename);
  if (feature === undefined) return {};
  if (!order.includes(feature)) {
    const message = `Add ${feature} to cadre/feature-order in .oxlintrc.json, after the features that it imports.`;
    return { Program: (node) => context.report({ node, message }) };
  }
  const later = order.slice(order.indexOf(feature) + 1);

  function check(node) {
    const isRelative = typeof node?.value === 'string' && node.value.startsWith('.');
    if (!isRelative) return;
    const imported = featureOf(resolve(dirname(filename), node.value));
    if (!later.includes(imported)) return;
    const message = `${feature} may not import ${imported}, which comes later in .oxlintrc.json. Move the shared code to ${feature} or to the kernel.`;
    context.report({ node, message });
  }

  return {
    'ImportDeclaration, ImportExpression, TSImportType': (node) => check(node.source),
    'ExportNamedDeclaration, ExportAllDeclaration': (node) => check(node.source),
    'CallExpression[callee.name="require"]': (node) => check(node.arguments[0]),
  };
}

const schema = { type: 'array', items: { type: 'string' }, uniqueItems: true };

module.exports = { meta: { name: 'cadre' }, rules: { 'feature-order': { meta: { schema }, create } } };
