// Runs the same project through the loader of workers and the bundler of functions. Needs no server.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { build } from 'esbuild';
import { LOCATE_MODULE, ModulePaths } from '../../../src/features/lambda/worker/module-paths';
import { projectModules } from '../../../src/features/lambda/worker/project-modules';
import { DIST } from '../../../src/util/package-folders';
import { findSyntax } from '../../../src/workers/compile/find-syntax';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const LOADER = `require(${JSON.stringify(join(DIST, 'workers', 'compile', 'load-module'))})`;
const configure = (compilerOptions: object): string => JSON.stringify({ compilerOptions });
const LEGACY = configure({ target: 'ES2021', experimentalDecorators: true, emitDecoratorMetadata: true });

const PROJECT = {
  'tsconfig.json': '{ "files": [], "references": [{ "path": "./app.json" }] }',
  'app.json': LEGACY,
  'mark.ts': `export const types = {};
    Reflect.metadata = (key, value) => (target, name) => {
      if (key === 'design:paramtypes' || value !== Function) types[name ?? target.name] ??= [value].flat()[0]?.name;
    };
    export const Mark = (..._) => {};
    export interface Note {}
    export enum Status { Open = 'open' }
    export enum Rank { Low }`,
  'index.ts': "export * from './user'; export * from './order';",
  'user.ts': `import { Mark } from './mark'; import { Order } from './index';
    export class User { @Mark order: Order; }`,
  'order.ts': `import { Mark, Note, Rank, Status } from './mark'; import { User } from './index';
    export class Order {
      @Mark user: User; @Mark note: Note; @Mark rank: Rank; @Mark status: Status = Status.Open;
      static owner = () => User;
    }`,
  'shop.ts': `import { Mark } from './mark'; import { Order } from './order';
    @Mark export class Shop { constructor(readonly order: Order) {} }`,
  'upload.ts': `import { Mark } from './mark';
    export class Upload { @Mark save(file: Express.Multer.File) {} }`,
  'pages.ts': `import { Mark } from './mark'; import path = require('node:path');
    export class Pages { list(@Mark page: number = 1) { return path.basename('a/' + page); } }`,
  'modern/tsconfig.json': configure({ jsx: 'preserve' }),
  'modern/mail.tsx': "import name from './name'; export const mail = <b>{name}</b>;",
  'modern/name.jsx': 'export default <i>Ada</i>;',
  'modern/named.ts': `const named = (_method, context) => () => context.name;
    export class Named { @named greet() {} }`,
  'node_modules/react/jsx-runtime.js': "exports.jsx = (tag, { children }) => tag + ':' + children;",
  'main.ts': `import './user'; import './shop'; import './upload';
    import { types } from './mark'; import { Order } from './order'; import { Pages } from './pages';
    import { mail } from './modern/mail'; import { Named } from './modern/named';
    export const result = {
      types, mail, fields: Object.keys(new Order()), owner: Order.owner().name,
      page: new Pages().list(), standard: new Named().greet(),
    };`,
};
const RESULT = {
  types: {
    order: 'Order',
    user: 'Object',
    note: 'Object',
    rank: 'Number',
    status: 'String',
    Shop: 'Order',
    save: 'Object',
    list: 'Number',
  },
  mail: 'b:i:Ada',
  fields: ['status'],
  owner: 'User',
  page: '1',
  standard: 'greet',
};

function writeFiles(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) folder.write(name, text);
}

/** Returns the value of `expression` in a new process. The processes of a test share their cache. */
function evaluate(expression: string): unknown {
  const code = `(async () => console.log(JSON.stringify(${expression})))()`;
  const env = { CADRE_CACHE: join(folder.path, 'cache') };
  return JSON.parse(
    execFileSync(process.execPath, ['-e', code], { cwd: folder.path, env, encoding: 'utf8' }),
  );
}

test.each([
  ['importModule', `(await ${LOADER}.importModule(path.resolve('main.ts'))).exports`],
  ['requireModule', `${LOADER}.requireModule(path.resolve('main.ts'))`],
])('%s follows tsconfig.json for decorators and JSX', (_name, load) => {
  writeFiles(PROJECT);
  expect(evaluate(`${load}.result`)).toEqual(RESULT);
});

test.each([false, true])('a function follows it too (local: %s)', async (local) => {
  writeFiles({ ...PROJECT, 'pages.ts': `${PROJECT['pages.ts']} export const here = __dirname;` });
  await build({
    absWorkingDir: folder.path,
    entryPoints: ['main.ts'],
    outfile: 'bundle.mjs',
    format: 'esm',
    banner: { js: LOCATE_MODULE },
    platform: 'node',
    target: 'node26',
    bundle: true,
    minify: true,
    keepNames: true,
    logLevel: 'silent',
    plugins: [projectModules(new ModulePaths(local ? undefined : folder.path))],
  });
  expect(evaluate("require('./bundle.mjs').result")).toEqual(RESULT);
});

test('a file with simple legacy decorators keeps the text of its functions', () => {
  writeFiles({
    'tsconfig.json': LEGACY,
    'main.ts': `import * as url from 'node:url'; const Mark = (..._) => {};
      @Mark class Shop { @Mark static size = 1; constructor(@Mark readonly at: url.URL) {} @Mark open() {} }
      export const run = <T>(id: T) => ({ id, /* kept */ at: url.format('a') });`,
  });
  expect(evaluate(`String(${LOADER}.requireModule(path.resolve('main.ts')).run)`)).toBe(
    "(id) => ({ id, /* kept */at: url.format('a') })",
  );
});

test('a field can read a parameter property, and decorators follow tsconfig.json, not their text', () => {
  writeFiles({
    'tsconfig.json': configure({ target: 'ES2021' }),
    'service.ts': 'export class Service { url = this.config.url; constructor(private config) {} }',
    'legacy/tsconfig.json': configure({ experimentalDecorators: true }),
    'legacy/old.ts': `const named = (_, name, method) => { method.value = () => name; };
      export class Old { @named greet() {} }`,
    'standard.ts':
      'export const kinded = (value, { kind }) => { value.kind = kind; }; // no PropertyDescriptor',
    'new.ts': "import { kinded } from './standard.js'; @kinded export class New {}",
    'main.ts': `import { Service } from './service'; import { Old } from './legacy/old'; import { New } from './new';
      export const result = [new Service({ url: 'here' }).url, new Old().greet(), New.kind];`,
  });
  expect(evaluate(`${LOADER}.requireModule(path.resolve('main.ts')).result`)).toEqual([
    'here',
    'greet',
    'class',
  ]);
  expect([...findSyntax('a.ts', 'class A { get = () => this.b; constructor(private b) {} }')]).toEqual([]);
});

test('the cache follows tsconfig.json, and stack traces have the lines of the source', () => {
  folder.write(
    'main.tsx',
    `const one = () => 1, two = () => 2, Mark = () => {};
    class Order { @Mark item: string; }
    interface Gap {
    }
    export const result = [<b />, new Error().stack.match(/main.tsx:\\d+/)[0]];`,
  );
  for (const [jsxFactory, value] of Object.entries({ one: 1, two: 2 })) {
    folder.write('tsconfig.json', configure({ jsx: 'react', jsxFactory, experimentalDecorators: true }));
    expect(evaluate(`${LOADER}.requireModule(path.resolve('main.tsx')).result`)).toEqual([
      value,
      'main.tsx:5',
    ]);
  }
});

test('comments and strings do not count as decorators or JSX', () => {
  expect([...findSyntax('a.tsx', '// @Mark\nconst text = ` @Mark <b />`;')]).toEqual([]);
});

test('a syntax error in JSX names its file', () => {
  expect(() => findSyntax('mail.tsx', 'const mail = <b></i>;')).toThrow(/mail\.tsx.*closing tag/s);
});
