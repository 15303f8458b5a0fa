/** Makes the pages of the API reference from the declarations of a built package and their comments. */
const { readFileSync } = require('node:fs');
const { readApi } = require('./public-declarations');

const HEADER = '<!-- `npm run api-report` writes this file from the comments in the source. -->';
const FOLDER = 'docs/reference';
/** The page of the types that exports use, but that are not exported. */
const SUPPORTING = 'supporting-types';
const KINDS = {
  FunctionDeclaration: 'Functions',
  ClassDeclaration: 'Classes',
  VariableDeclaration: 'Constants',
};
const PURPOSES = {
  cadre: 'Defines agents, tasks and teams.',
  'cadre/client': 'Starts, follows and manages tasks from your program.',
  'cadre/http': "Serves a chat to the AI SDK's `useChat`.",
  'cadre/chat': 'Connects `useChat` in the browser to `cadre/http`.',
  'cadre/testing': 'Tests agents and tasks without a key.',
  'cadre/worker': 'Runs a team in your own process.',
  'cadre/lambda': 'Runs a team in AWS Lambda functions.',
  'cadre/workflow': 'Calls agents from your own Temporal workflows.',
  'cadre/knowledge': 'Reads and changes shared knowledge, also offline.',
  'cadre/research': 'Answers questions about a folder of documents.',
};
/** The exports that most programs use, in the order of their pages. The others follow by kind and name. */
const MAIN_EXPORTS = `
  modelAgent defineAgent defineTask defineTeam ModelAgentDefinition ModelTool AgentDefinition AgentContext
  RunTaskDefinition RunContext CadreConfig Budget person file folder fetchTool CadreError isCadreError
  CadreClient TaskHandle Thread BatchHandle TaskFailedError
  chatHandler ChatHandlerOptions ChatAccess chatTransport
  ScriptedModel callTask callAgent crashTest TestCadre Cassette
  CadreWorker loadConfig lambdaWorker Replica`
  .trim()
  .split(/\s+/);
/** The position of the overload that the reference shows first. The source orders overloads for the compiler. */
const MAIN_OVERLOADS = { modelAgent: 1 };

/**
 * @param {string} root The folder of package.json.
 * @returns {Map<string, string>} The text of each page, by its path in `root`.
 */
function apiReference(root) {
  const { api, sections } = readApi(root);
  // Gives different labels to declarations with the same name.
  api.print();
  const entries = sections.filter(({ exported }) => exported.length > 0);
  /** The page of each declaration: that of the first entry point that exports it. */
  const pages = new Map();
  for (const { title, exported } of entries)
    for (const { target } of exported) if (!pages.has(target)) pages.set(target, pageOf(title));
  const unknown = MAIN_EXPORTS.filter((name) => ![...pages.keys()].some(({ label }) => label === name));
  if (unknown.length > 0) throw new Error(`MAIN_EXPORTS names ${unknown.join(', ')}, which is not exported.`);
  const supporting = [...api.used].filter((declaration) => !pages.has(declaration));
  for (const declaration of supporting) pages.set(declaration, SUPPORTING);
  const link = (target, name = target.label) =>
    target.nodes === undefined ? `\`${name}\`` : `[\`${name}\`](${pages.get(target)}.md#${anchorOf(target)})`;
  const describe = (page) =>
    [...pages.keys()]
      .filter((declaration) => pages.get(declaration) === page && declaration.nodes !== undefined)
      .sort((a, b) => rankOf(a) - rankOf(b) || (a.label < b.label ? -1 : 1))
      .map((declaration) => formatDeclaration(declaration, link));
  /** @type {[string, string[]][]} */
  const texts = entries.map(({ title, exported }) => [
    `api/${pageOf(title)}.md`,
    [`# \`${title}\``, PURPOSES[title], ...formatIndex(exported, link), ...describe(pageOf(title))],
  ]);
  const about = 'The exports of Cadre use these types. You cannot import them by name.';
  texts.push([`api/${SUPPORTING}.md`, ['# Supporting types', about, ...describe(SUPPORTING)]]);
  const rows = Object.entries(PURPOSES).map(
    ([title, purpose]) => `| [\`${title}\`](api/${pageOf(title)}.md) | ${purpose} |`,
  );
  texts.push([
    'api.md',
    [
      '# API reference',
      'Each page lists the exports of one entry point, with their options and defaults. The most used ones come first.',
      ['| import from | purpose |', '|---|---|', ...rows].join('\n'),
      `[Supporting types](api/${SUPPORTING}.md) has the types that these exports use. [Errors](troubleshooting.md) explains each type of \`CadreError\`.`,
    ],
  ]);
  return new Map(texts.map(([path, parts]) => [`${FOLDER}/${path}`, `${[HEADER, ...parts].join('\n\n')}\n`]));
}

function pageOf(entryPoint) {
  return entryPoint.split('/').at(-1);
}

function kindOf({ nodes }) {
  return KINDS[nodes?.[0].type] ?? (nodes === undefined ? 'From other packages' : 'Types');
}

function rankOf(declaration) {
  const main = MAIN_EXPORTS.indexOf(declaration.label);
  return main >= 0
    ? main
    : MAIN_EXPORTS.length + [...Object.values(KINDS), 'Types'].indexOf(kindOf(declaration));
}

/** The kind keeps `step` and `Step` apart, because anchors have no capitals. */
function headingOf(declaration) {
  const kind = { Functions: 'function', Classes: 'class', Constants: 'const', Types: 'type' }[
    kindOf(declaration)
  ];
  return `${kind} ${declaration.label}`;
}

function anchorOf(declaration) {
  return headingOf(declaration).toLowerCase().replace(' ', '-');
}

function formatIndex(exported, link) {
  return [...Object.values(KINDS), 'Types', 'From other packages'].flatMap((kind) => {
    const links = exported
      .filter(({ target }) => kindOf(target) === kind)
      .sort((a, b) => rankOf(a.target) - rankOf(b.target))
      .map(({ name, target }) => link(target, name));
    return links.length === 0 ? [] : [`**${kind}:** ${links.join(' · ')}`];
  });
}

function formatDeclaration(declaration, link) {
  const overloads = readStatements(declaration);
  const main = overloads.splice(MAIN_OVERLOADS[declaration.label] ?? 0, 1);
  const statements = [...main, ...overloads].flatMap(({ comment, code }) => [
    ...formatComment(comment),
    fence(code),
  ]);
  const used = [...(declaration.uses ?? [])].filter((one) => one !== declaration && one.nodes !== undefined);
  const links = used.map((one) => link(one)).sort((a, b) => (a < b ? -1 : 1));
  return [
    `## ${headingOf(declaration)}`,
    ...statements,
    ...(links.length > 0 ? [`See ${links.join(', ')}.`] : []),
  ].join('\n\n');
}

/**
 * Returns the statements of a declaration, one per overload. The compiler starts each one in the first column.
 * It also starts the commented members of a union there, so only a keyword marks the next statement.
 */
function readStatements({ name, file }) {
  const comment = String.raw`\/\*\*(?:(?!\*\/)[^])*\*\/\n`;
  const start = String.raw`(?:export )?(?:declare )?((?:abstract )?(?:function|class|interface|type|const) ${name}\b`;
  const next = String.raw`(?:${comment})*(?:export|import|declare|interface|type) |\/\/#`;
  const statement = new RegExp(String.raw`^(${comment})?${start}.*\n(?:(?!${next}).*\n)*)`, 'gm');
  const found = [...readFileSync(file, 'utf8').matchAll(statement)];
  if (found.length === 0) throw new Error(`${file}: the reference cannot find the declaration of ${name}.`);
  return found.map(([, text = '', code]) => ({ comment: text, code: tidy(code) }));
}

/** Removes private members, paths and the syntax of links. */
function tidy(code) {
  return withoutLinks(code)
    .replace(/^(?: {4}\/\*\*(?:(?!\*\/)[^])*\*\/\n)? {4}(?:private |#private).*\n/gm, '')
    .replace(/import\("\.[^"]*"\)\./g, '')
    .replace(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2))
    .replace(/ +$/gm, '')
    .trimEnd();
}

function withoutLinks(text) {
  return text.replace(/\{@link ([^}]+)\}/g, '`$1`');
}

function formatComment(comment) {
  const text = withoutLinks(comment.replace(/^\/\*\* ?|\s*\*\/\n$/g, '').replace(/^ \* ?/gm, ''));
  const [prose = '', ...examples] = text
    .replace(/^```ts$/gm, '```typescript')
    .split(/^@example\n/m)
    .map((part) => part.trim());
  return [
    ...(prose === '' ? [] : [prose.replace(/^@deprecated/m, '**Deprecated.**')]),
    ...examples.map(fence),
  ];
}

/** Blocks of the language `ts` are compiled by a test, which these excerpts would not pass. */
function fence(code) {
  return `\`\`\`typescript\n${code}\n\`\`\``;
}

module.exports = { apiReference };
