/**
 * Bundles the workbench of `cadre ui` and the page of `inboxHandler` into dist/features/workbench/assets, with the licenses of the packages in the bundle. Users of the package
 * install none of them.
 */
const {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..');
const PAGE = path.join(ROOT, 'src', 'features', 'workbench', 'browser');
const ASSETS = path.join(ROOT, 'dist', 'features', 'workbench', 'assets');

/** The AI SDK imports all of Zod, of which the translations are the largest part. */
const withoutZodLocales = {
  name: 'without-zod-locales',
  setup: (build) => build.onLoad({ filter: /zod.v4.locales.index\.js$/ }, () => ({ contents: 'export {}' })),
};

/** Returns the files in the bundle, relative to the checkout. */
async function buildPage() {
  const { build } = require('esbuild');
  mkdirSync(ASSETS, { recursive: true });
  const { metafile } = await build({
    entryPoints: [
      path.join(PAGE, 'page.tsx'),
      path.join(PAGE, 'page.css'),
      path.join(PAGE, 'chat', 'chat-sdk.ts'),
      path.join(PAGE, 'inbox', 'inbox.tsx'),
      path.join(PAGE, 'inbox', 'inbox.css'),
    ],
    entryNames: '[name]',
    plugins: [withoutZodLocales],
    outdir: ASSETS,
    absWorkingDir: ROOT,
    tsconfig: path.join(PAGE, 'tsconfig.json'),
    bundle: true,
    // Packages for browsers may decode entities with `innerHTML`, which the workbench's security policy forbids.
    conditions: ['worker'],
    minify: true,
    metafile: true,
    target: 'es2022',
    format: 'esm',
    legalComments: 'none',
    logLevel: 'warning',
  });
  for (const file of ['index.html', 'icon.svg']) copyFileSync(path.join(PAGE, file), path.join(ASSETS, file));
  packInbox();
  const sources = Object.keys(metafile.inputs);
  writeFileSync(path.join(ASSETS, 'licenses.txt'), licenses(sources));
  return sources;
}

/** Moves the files of the mounted inbox into one module, which an app's bundler includes. */
function packInbox() {
  const files = {
    'inbox.html': readFileSync(path.join(PAGE, 'inbox', 'inbox.html'), 'utf8'),
    'icon.svg': readFileSync(path.join(PAGE, 'icon.svg'), 'utf8'),
  };
  for (const name of ['inbox.js', 'inbox.css']) {
    files[name] = readFileSync(path.join(ASSETS, name), 'utf8');
    rmSync(path.join(ASSETS, name));
  }
  writeFileSync(path.join(ASSETS, 'inbox-files.json'), JSON.stringify(files));
}

/** Returns the license texts of the packages that the files belong to. */
function licenses(files) {
  const folders = new Set(
    files.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []),
  );
  const texts = Array.from(folders, (folder) => {
    const { name, version, license } = JSON.parse(
      readFileSync(path.join(ROOT, folder, 'package.json'), 'utf8'),
    );
    const file = readdirSync(path.join(ROOT, folder)).find((one) => /^licen[cs]e/i.test(one));
    const text = file === undefined ? '' : readFileSync(path.join(ROOT, folder, file), 'utf8').trim();
    return `${name} ${version} (${license})\n\n${text}`;
  });
  return `The workbench contains these packages:\n\n${texts.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
}

module.exports = { buildPage };

if (require.main === module) {
  if (!existsSync(path.join(ROOT, 'dist'))) mkdirSync(path.join(ROOT, 'dist'));
  buildPage().catch((error) => {
    process.stderr.write(`${error.message}\n`);
    process.exit(1);
  });
}
