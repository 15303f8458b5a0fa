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
  'cadre/worker': 'Runs a team in your own process.',
  'cadre/workflow': 'Calls agents from your own Temporal workflows.',
  'cadre/knowledge': 'Reads and changes shared knowledge, also offline.',
  'cadre/chat': 'Connects `useChat` in the browser to `cadre/http`.',
  'cadre/http': "Serves a chat to the AI SDK's `useChat`.",
  'cadre/lambda': 'Runs a team in AWS Lambda functions.',
  'cadre/research': 'Answers questions about a folder of documents.',
  'cadre/testing': 'Tests agents and tasks without a key.',
};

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
  const supporting = [...api.used].filter((declaration) => !pages.has(declaration));
  for (const declaration of supporting) pages.set(declaration, SUPPORTING);
  const link = (target, name = target.label) =>
    target.nodes === undefined ? `\`${name}\`` : `[\`${name}\`](${pages.get(target)}.md#${anchorOf(target)})`;
  const describe = (page) =>
    [...pages.keys()]
      .filter((declaration) => pages.get(declaration) === page && declaration.nodes !== undefined)
      .sort(
        (a, b) =>
          Number(kindOf(a) === 'Types') - Number(kindOf(b) === 'Types') || (a.label < b.label ? -1 : 1),
      )
      .map((declaration) => formatDeclaration(declaration, link));
  /** @type {[string, string[]][]} */
  const texts = entries.map(({ title, exported }) => [
    `api/${pageOf(title)}.md`,
    [`# \`${title}\``, PURPOSES[title], ...formatIndex(exported, link), ...describe(pageOf(title))],
  ]);
  const about = 'The exports of Cadre use these types. You cannot import them by name.';
  texts.push([`api/${SUPPORTING}.md`, ['# Supporting types', about, ...describe(SUPPORTING)]]);
  const rows = entries.map(({ title }) => `| [\`${title}\`](api/${pageOf(title)}.md) | ${PURPOSES[title]} |`);
  texts.push([
    'api.md',
    [
      '# API reference',
      'Each page lists the exports of one entry point, with their options and defaults.',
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
      .map(({ name, target }) => link(target, name));
    return links.length === 0 ? [] : [`**${kind}:** ${links.join(' · ')}`];
  });
}

function formatDeclaration(declaration, link) {
  const statements = readStatements(declaration).flatMap(({ comment, code }) => [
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
