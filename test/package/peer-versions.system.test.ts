// Runs a copy of the built package next to stubs of the optional peers. A stub throws when it is loaded.
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { zipSync } from 'fflate';
import { ExternalPackages } from '../../src/features/lambda/worker/external-packages';
import { DIST, PACKAGE } from '../../src/util/package-folders';
import { PEER_RANGES, findVersionProblem } from '../../src/util/peer-version';
import { TemporaryFolder } from '../support/temporary-folder';

type Versions = Readonly<Record<string, string>>;

const OLD: Versions = {
  '@redis/client': '5.9.0',
  'just-bash': '3.5.9',
  mammoth: '1.9.0',
  pg: '8.11.3',
  unpdf: '0.12.1',
};
const NEW: Versions = {
  '@redis/client': '7.4.0',
  'just-bash': '3.7.0',
  mammoth: '2.0.0',
  pg: '9.13.0',
  unpdf: '4.0.0',
};
const SUPPORTED: Versions = {
  '@redis/client': '6.10.0',
  'just-bash': '3.6.12',
  mammoth: '1.13.1',
  pg: '8.13.0',
  unpdf: '3.10.0',
};

/** Each place that loads a peer: the package, the module and a call. */
const USES = [
  ['pg', 'storage/postgres/database', "openDatabase('CADRE_STORAGE', 'postgres://host.invalid/app')"],
  ['@redis/client', 'storage/streams/redis-connection', 'RedisConnection.prototype.open.call({})'],
  ['mammoth', 'util/files/office/docx-text', "readDocxText(zip, 'a.docx')"],
  ['mammoth', 'features/research/worker/documents/docx', 'readDocx(zip)'],
  ['unpdf', 'features/research/worker/documents/pdf', 'readPdf(zip)'],
  [
    'unpdf',
    'features/batch/client/rows/document-text',
    "documentText({ name: 'a.pdf', bytes: () => [zip] })",
  ],
  ['just-bash', 'models/workspace/sandboxes/just-bash', "checkJustBash('coder')"],
] as const;
const PROGRAM = `
const zip = Buffer.from([${zipSync({ a: new Uint8Array(1) }).join()}]);
const uses = [${USES.map(([, file, call]) => `async () => require('./dist/${file}').${call}`).join()}];
Promise.all(uses.map((use) => use().then((result) => result?.problem, (error) => (error.cause ?? error).message)))
  .then((results) => console.log(JSON.stringify(results)));`;

const project = new TemporaryFolder();
const elsewhere = TemporaryFolder.ofEachTest();
const program = project.write('main.js', PROGRAM);

beforeAll(() => {
  cpSync(DIST, join(project.path, 'dist'), { recursive: true, filter: (file) => !/\.(ts|map)$/.test(file) });
  installStubs(OLD);
  const stubs = readdirSync(join(project.path, 'node_modules'));
  for (const name of readdirSync(join(PACKAGE, 'node_modules')).filter((one) => !stubs.includes(one)))
    symlinkSync(join(PACKAGE, 'node_modules', name), join(project.path, 'node_modules', name));
});
afterAll(() => project.remove());

function installStubs(versions: Versions): void {
  for (const [name, version] of Object.entries(versions)) {
    const exports = ['just-bash', 'unpdf'].includes(name) ? './index.js' : undefined;
    project.write(`node_modules/${name}/package.json`, JSON.stringify({ name, version, exports }));
    project.write(`node_modules/${name}/index.js`, "throw new Error('loaded');");
  }
}

function run(file: string): unknown[] {
  return JSON.parse(
    execFileSync(process.execPath, [file], { cwd: elsewhere.path, encoding: 'utf8' }),
  ) as unknown[];
}

function listRefusals(versions: Versions): unknown[] {
  return USES.map(([name]) =>
    expect.stringContaining(`found ${versions[name]}: npm install "${name}@${PEER_RANGES[name]}"`),
  );
}

test.each([
  ['old', OLD],
  ['new', NEW],
])('each use refuses a version that is too %s, before it loads the package', (_age, versions) => {
  installStubs(versions);
  expect(run(program)).toEqual(listRefusals(versions));
});

test('each use accepts a supported version', () => {
  installStubs(SUPPORTED);
  expect(run(program)).toEqual(USES.map(([name]) => (name === 'just-bash' ? null : 'loaded')));
});

test('a bundle checks the versions without the node_modules of its project', async () => {
  installStubs(OLD);
  const { plugin, copied } = new ExternalPackages([]);
  const outfile = join(elsewhere.path, 'bundle.js');
  await build({ entryPoints: [program], outfile, bundle: true, platform: 'node', plugins: [plugin] });
  for (const [name, source] of copied)
    cpSync(source, join(elsewhere.path, 'node_modules', name), { recursive: true });
  // `cadre build lambda` checks just-bash before it bundles.
  expect(run(outfile).slice(0, -1)).toEqual(listRefusals(OLD).slice(0, -1));
});

test.each(Object.entries(PEER_RANGES))(
  'the tests and the manual use supported versions of %s',
  (name, range) => {
    expect(findVersionProblem(name)).toBeUndefined();
    const lines = readFileSync(join(PACKAGE, 'docs', 'getting-started.md'), 'utf8').split('\n');
    expect(lines.find((line) => line.includes(`| \`${name}\` |`))).toContain(range);
  },
);
