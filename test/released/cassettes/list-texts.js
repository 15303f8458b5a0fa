const { readFileSync } = require('node:fs');
const { parseSync } = require('@swc/core');

/** Returns the string literals and templates of a TypeScript file. Each expression in a template becomes `"x"`. */
exports.listTexts = function listTexts(path) {
  const collect = (node) => {
    if (typeof node !== 'object' || node === null) return [];
    if (node.type === 'StringLiteral') return [node.value];
    const own = node.type === 'TemplateLiteral' ? [node.quasis.map(({ cooked }) => cooked).join('"x"')] : [];
    return [...own, ...Object.values(node).flatMap(collect)];
  };
  return collect(parseSync(readFileSync(path, 'utf8'), { syntax: 'typescript' }));
};
