/** Checks an entry of test/guards/list.js against the sources, without running anything. */
const { existsSync, readFileSync } = require('node:fs');
const path = require('node:path');
const { parseSync } = require('@swc/core');
const { listSuite } = require('../test-runner/suites');

const ROOT = path.join(__dirname, '..', '..');
/** Names that keep a test out of CI, if its call or a surrounding `describe` has them. */
const NOT_IN_CI = ['skip', 'todo', 'failing', 'SOAK', 'longTest', 'IS_LONG'];

let filesInCi;

/** Returns the reason why an entry cannot be used, or undefined. */
function findProblem(guard) {
  return findChangeProblem(guard) ?? findTestProblem(guard.test);
}

function findChangeProblem({ file, text, replacement }) {
  if (!/^src\/.*\.tsx?$/.test(file) || !existsSync(path.join(ROOT, file)))
    return `expected \`file\` to be a TypeScript file in src, got ${file}`;
  if (typeof replacement !== 'string' || replacement === text)
    return 'expected `replacement` to be a string that differs from `text`';
  if (`${text}${replacement}`.includes('\n')) return 'expected `text` and `replacement` to be one line each';
  const count = read(file).split(text).length - 1;
  if (count !== 1) return `expected \`text\` once in ${file}, found it ${count} times`;
  return undefined;
}

function findTestProblem({ file, title }) {
  filesInCi ??= [...listSuite('main'), ...listSuite('system')];
  if (!filesInCi.includes(file))
    return `expected \`test.file\` to run in npm test or test:system, got ${file}`;
  const found = findTests(parseSync(read(file), { syntax: 'typescript' }), title, []);
  if (found.length !== 1) return `expected one test "${title}" in ${file}, found ${found.length}`;
  const name = found[0].find((one) => NOT_IN_CI.includes(one));
  if (name !== undefined) return `expected the test "${title}" to run in CI, but it has \`${name}\``;
  return undefined;
}

/** Returns the names in the call of each test with this title, and in the calls and conditions around it. */
function findTests(node, title, outer) {
  if (typeof node !== 'object' || node === null) return [];
  const own = listNames(node.type === 'IfStatement' ? node.test : node.callee);
  const names = [...outer, ...own];
  const isTest = own.some((name) => /^(it|test|\w+Test)$/.test(name));
  if (isTest && node.arguments?.[0]?.expression.value === title) return [names];
  return Object.values(node).flatMap((child) => findTests(child, title, names));
}

/** Returns the names in an expression such as `test.skip.each(rows)`, without those in arguments. */
function listNames(node) {
  switch (node?.type) {
    case 'Identifier':
      return [node.value];
    case 'MemberExpression':
      return [...listNames(node.object), ...listNames(node.property)];
    case 'CallExpression':
      return listNames(node.callee);
    case 'ParenthesisExpression':
      return listNames(node.expression);
    // CI has all programs, so it takes the first branch of `HAS_POSTGRES ? describe : describe.skip`.
    case 'ConditionalExpression':
      return [...listNames(node.test), ...listNames(node.consequent)];
    default:
      return [];
  }
}

function read(file) {
  return readFileSync(path.join(ROOT, file), 'utf8');
}

module.exports = { findProblem };
