/**
 * Rewrites the compiled named imports, so that each module or package loads at its first use. Imports of
 * Node's built-ins, re-exports and all other forms of imports stay as they are.
 *
 * The compiler writes an import as `const name_1 = require("./name");`, and each use as `name_1.member`. So
 * only that line changes: source maps stay valid, and bundlers still find every `require`.
 */
const { readFileSync, readdirSync, writeFileSync } = require('node:fs');
const path = require('node:path');

const RUNTIME = 'util/deferred-imports.js';
const NAMED_IMPORT = /^const (\w+_\d+) = (require\("(?!node:)[^"]*"\));$/gm;
/** Bundles, and code that runs only in the workflow sandbox. */
const SKIPPED = /(^|\/)(workflows|workflow|assets|bundles)\/|^workflow-bundle\.js$/;

/** Rewrites the compiled files in the folder `dist`. */
function deferImports(dist) {
  for (const entry of readdirSync(dist, { recursive: true })) {
    const name = entry.split(path.sep).join('/');
    if (!name.endsWith('.js') || name === RUNTIME || SKIPPED.test(name)) continue;
    const file = path.join(dist, name);
    const code = readFileSync(file, 'utf8');
    const rewritten = rewriteImports(code, path.posix.relative(path.posix.dirname(name), RUNTIME));
    if (rewritten !== code) writeFileSync(file, rewritten);
  }
}

/** After the first use, the variable holds the real exports. `runtime` is relative to the module. */
function rewriteImports(code, runtime) {
  const specifier = runtime.startsWith('.') ? runtime : `./${runtime}`;
  let prefix = `const __deferImport = require("${specifier}").deferImport; `;
  return code.replace(NAMED_IMPORT, (_line, variable, load) => {
    const line = `${prefix}var ${variable} = __deferImport(() => (${variable} = ${load}));`;
    prefix = '';
    return line;
  });
}

module.exports = { deferImports };
