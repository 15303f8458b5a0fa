// Writes what a release declares to users: `declarations.d.ts` (every type of every entry point, in one file), `exports.json`, and
// `commands.json` (each command of the CLI with its options).
// Usage: node make-declarations.js CHECKOUT FOLDER TOOLS
// CHECKOUT is a built checkout of the release, FOLDER the release's folder here. TOOLS is a folder with three packages that the
// project does not depend on: npm install --prefix TOOLS rollup@4 rollup-plugin-dts@6 typescript@5
const { execFileSync } = require('node:child_process');
const { readFileSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { join, resolve } = require('node:path');

const tools = createRequire(resolve(process.argv[4], 'package.json'));
const { rollup } = tools('rollup');
const { dts } = tools('rollup-plugin-dts');
const ts = tools('typescript');

/** Unions that may gain members: a program must expect kinds of events, states and failures that it does not know. */
const GROWING = {
  FailureType: undefined,
  QueueUse: undefined,
  TermEnd: undefined,
  BreakerPhase: 'kind',
  HistoryFact: 'kind',
  InboxItem: 'kind',
  StepState: 'kind',
  TaskPhase: 'kind',
  TaskEvent: 'type',
};
/** Types that are replaced by today's, because TypeScript cannot compare unresolved conditional types. The programs use them. */
const CONDITIONAL = { CallAgent: "import('cadre').CallAgent", MapTask: "import('cadre').RunContext['map']" };
const LATER = `
/** The members of \`Now\` that the released union \`Old\` has no counterpart of. */
type Later<Old, Now, Key extends PropertyKey> = Now extends { readonly [K in Key]: Old extends Record<Key, infer Value> ? Value : never } ? never : Now;
`;

async function main() {
  const checkout = resolve(process.argv[2]);
  const folder = resolve(process.argv[3]);
  const { exports: entries } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
  const types = Object.entries(entries).flatMap(([path, { types: file }]) => (file ? [[path, file]] : []));
  const nameOf = (path) => (path === '.' ? 'cadre' : path.slice(2));
  const program = types.map(
    ([path, file]) => `export * as ${nameOf(path)} from '${join(checkout, file).replace(/\.d\.ts$/, '')}';`,
  );
  const input = join(checkout, 'dist', 'released.d.ts');
  writeFileSync(input, program.join('\n'));
  const bundle = await rollup({
    input,
    external: (id) => !/^[./]/.test(id),
    // An unexported class of 0.4.0 refers to a type that `stripInternal` has removed.
    shimMissingExports: true,
    plugins: [dts({ compilerOptions: { skipLibCheck: true, strict: true } })],
  });
  const { output } = await bundle.generate({ format: 'es' });
  writeFileSync(join(folder, 'declarations.d.ts'), publicPart(output[0].code));
  const exported = types.map(([path, file]) => [
    path === '.' ? 'cadre' : `cadre/${nameOf(path)}`,
    exportsOf(join(checkout, file)),
  ]);
  const write = (name, value) =>
    writeFileSync(join(folder, name), `${JSON.stringify(value, undefined, 2)}\n`);
  write('exports.json', Object.fromEntries(exported));
  write('commands.json', commandsOf(join(checkout, 'dist', 'cli', 'main.js'), []));
}

/** The options of the command `path` and of those below it, by what a user types. */
function commandsOf(cli, path) {
  const help = execFileSync(process.execPath, [cli, ...path, '--help'], { encoding: 'utf8' });
  const flags = [...help.matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)].map(([, flag]) => flag);
  // Commands may be listed under several headings.
  const sections = help.split('\n\n').filter((text) => /^(?!Arguments|Example).*:\n/.test(text));
  const below = [...sections.join('\n').matchAll(/^ {2}(\w[\w-]*)/gm)].map(([, name]) => name);
  return Object.assign(
    { [path.join(' ')]: flags.filter((flag) => flag !== '--help') },
    ...below.filter((name) => name !== 'help').map((name) => commandsOf(cli, [...path, name])),
  );
}

/** The declarations without comments, private and protected members, and texts that may change. */
function publicPart(code) {
  const source = parse('released.d.ts', code);
  const { transformed } = ts.transform(source, [(context) => (file) => visit(file, context)]);
  const text = ts.createPrinter({ removeComments: true }).printFile(transformed[0]);
  return `import type * as now from 'cadre/client';\n${text}${LATER}`;
}

function visit(node, context) {
  const { factory } = context;
  if (ts.isClassElement(node) && isPrivate(node)) return undefined;
  if (ts.isPropertySignature(node) && node.name.getText() === 'fix') {
    const text = factory.createKeywordTypeNode(ts.SyntaxKind.StringKeyword);
    return factory.updatePropertySignature(node, node.modifiers, node.name, node.questionToken, text);
  }
  // A class with private members takes only its own instances: programs pass what the present one made.
  if (ts.isTypeReferenceNode(node) && node.getText() === 'Replica' && ts.isPropertySignature(node.parent)) {
    return factory.createTypeReferenceNode("import('cadre/knowledge').Replica");
  }
  if (ts.isTypeReferenceNode(node) && node.getText() === 'CadreClient' && isIn(node, 'ChatHandlerOptions')) {
    return factory.createTypeReferenceNode('now.CadreClient');
  }
  // No entry point exports this class, so programs cannot pass it.
  if (ts.isParameter(node) && node.type?.getText() === 'WorkflowThreads') return undefined;
  // The brand of a reference is a unique symbol, so a copy of it would never match.
  if (ts.isInterfaceDeclaration(node) && node.name.text === 'ReferenceTo') {
    const parameter = factory.createTypeParameterDeclaration(undefined, 'Value');
    const present = factory.createTypeReferenceNode("import('cadre').ReferenceTo<Value>");
    return factory.createTypeAliasDeclaration(undefined, node.name, [parameter], present);
  }
  // Projects add their fields to this interface, and a copy would not get them.
  if (ts.isInterfaceDeclaration(node) && node.name.text === 'TaskContext') {
    const present = factory.createTypeReferenceNode("import('cadre').TaskContext");
    return factory.createTypeAliasDeclaration(undefined, node.name, undefined, present);
  }
  if (ts.isTypeAliasDeclaration(node) && Object.hasOwn(CONDITIONAL, node.name.text)) {
    const present = factory.createTypeReferenceNode(CONDITIONAL[node.name.text]);
    return factory.createTypeAliasDeclaration(undefined, node.name, undefined, present);
  }
  if (ts.isTypeAliasDeclaration(node) && Object.hasOwn(GROWING, node.name.text))
    return growing(node, factory);
  return ts.visitEachChild(node, (child) => visit(child, context), context);
}

/** `type X = A | B` as `type ReleasedX = A | B; type X = ReleasedX | what the present X has more`. */
function growing(node, factory) {
  const name = node.name.text;
  const released = factory.createTypeReferenceNode(`Released${name}`);
  const now = factory.createTypeReferenceNode(`now.${name}`);
  const key = GROWING[name];
  const more =
    key === undefined
      ? now
      : factory.createTypeReferenceNode('Later', [
          released,
          now,
          factory.createLiteralTypeNode(factory.createStringLiteral(key, true)),
        ]);
  return [
    factory.createTypeAliasDeclaration(node.modifiers, `Released${name}`, node.typeParameters, node.type),
    factory.createTypeAliasDeclaration(
      node.modifiers,
      name,
      node.typeParameters,
      factory.createUnionTypeNode([released, more]),
    ),
  ];
}

function isIn(node, name) {
  return ts.findAncestor(node, ts.isInterfaceDeclaration)?.name.text === name;
}

function isPrivate(node) {
  const modifiers = ts.canHaveModifiers(node) ? (ts.getModifiers(node) ?? []) : [];
  return (
    modifiers.some(
      ({ kind }) => kind === ts.SyntaxKind.PrivateKeyword || kind === ts.SyntaxKind.ProtectedKeyword,
    ) ||
    (node.name !== undefined && ts.isPrivateIdentifier(node.name))
  );
}

function exportsOf(file) {
  const values = [];
  const types = [];
  for (const statement of parse(file, readFileSync(file, 'utf8')).statements) {
    for (const one of statement.exportClause?.elements ?? []) {
      (statement.isTypeOnly || one.isTypeOnly ? types : values).push(one.name.text);
    }
  }
  const byName = (a, b) => (a < b ? -1 : 1);
  return { values: values.sort(byName), types: types.sort(byName) };
}

function parse(name, text) {
  return ts.createSourceFile(name, text, ts.ScriptTarget.ES2022, true);
}

void main();
