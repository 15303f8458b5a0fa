/** A built copy of the checkout, in which sources can be changed and tests run. */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../prepare');

const NOT_COPIED = ['node_modules', '.git', '.cache', '.next'];
const BUNDLE = 'dist/workflow-bundle.js';
const ASSETS = 'dist/features/workbench/assets';
const BUILD_WORKFLOWS = `require('./dist/workers/bundle/workflow-bundle.js').buildPrebuilt()`;
/** Syntax errors and unknown names. Other type errors are normal after a change such as `if (false)`. */
const COMPILE_ERROR = /error TS(1\d{3}|2304|2552):.*/g;

class ScratchCopy {
  /** The contents of the files that `change` has written, by path. */
  originals = new Map();

  /** `folder`: an empty temporary folder. `variables`: additions to the environment of tests. */
  constructor(folder, variables, signal) {
    this.root = path.join(folder, 'checkout');
    this.variables = variables;
    this.signal = signal;
  }

  async create() {
    fs.cpSync(ROOT, this.root, {
      recursive: true,
      preserveTimestamps: true,
      filter: (from) => from === ROOT || !NOT_COPIED.includes(path.basename(from)),
    });
    fs.symlinkSync(path.join(ROOT, 'node_modules'), this.resolve('node_modules'));
    this.buildPage = require(this.resolve('scripts/build-page.js')).buildPage;
    this.pageSources = await this.buildPage();
  }

  /**
   * Changes a source file, and rebuilds the parts of dist/ that contain it. Returns the compile errors that the
   * change has caused. Call `restore` afterwards in any case.
   */
  async change({ file, text, replacement }) {
    // Without its imports, even the unchanged file may have unknown names, such as Node's globals.
    const known = await this.compile(file);
    const compiled = file.replace(/^src(.*)\.ts$/, 'dist$1.js');
    const isInPage = this.pageSources.includes(file);
    const isInWorkflows = this.read(BUNDLE).includes(compiled);
    const written = [file, compiled, `${compiled}.map`, BUNDLE, ...this.listPageAssets()];
    for (const one of written.map((name) => this.resolve(name)))
      if (fs.existsSync(one)) this.originals.set(one, fs.readFileSync(one));

    fs.writeFileSync(this.resolve(file), this.read(file).split(text).join(replacement));
    const errors = (await this.compile(file)).filter((error) => !known.includes(error));
    if (errors.length > 0) return errors;
    if (isInPage) await this.buildPage();
    if (!isInWorkflows) return [];
    const { code, output } = await this.runNode(['-e', BUILD_WORKFLOWS]);
    return code === 0 ? [] : [output];
  }

  restore() {
    for (const [file, content] of this.originals) fs.writeFileSync(file, content);
    this.originals.clear();
  }

  listPageAssets() {
    return fs.readdirSync(this.resolve(ASSETS)).map((name) => `${ASSETS}/${name}`);
  }

  /** Compiles one file without reading its imports. Returns its errors. */
  async compile(file) {
    const isPage = file.startsWith('src/features/workbench/browser/');
    const config = {
      extends: isPage ? './src/features/workbench/browser/tsconfig.json' : './tsconfig.json',
      compilerOptions: { noResolve: true, declaration: false, types: [] },
      include: [file],
      exclude: [],
    };
    fs.writeFileSync(this.resolve('tsconfig.guard.json'), JSON.stringify(config));
    const { output } = await this.runNode(['node_modules/typescript/bin/tsc', '-p', 'tsconfig.guard.json']);
    return output.match(COMPILE_ERROR) ?? [];
  }

  /** Runs one test. `outcome` is `failed` only if the test's own function has failed, and not a hook or an import. */
  async runTest({ file, title }) {
    const outcomes = this.resolve('outcomes.txt');
    fs.writeFileSync(outcomes, '');
    const { code, output } = await this.runNode(
      [
        'node_modules/jest/bin/jest.js',
        `--env=${this.resolve('test/guards/environment.ts')}`,
        `--cacheDirectory=${path.join(this.root, '..', 'jest')}`,
        `--testNamePattern=${toPattern(title)}`,
        '--forceExit',
        '--runTestsByPath',
        file,
      ],
      { CADRE_TEST_OUTCOMES: outcomes },
    );
    const written = fs.readFileSync(outcomes, 'utf8');
    if (written.includes('failed')) return { outcome: 'failed', output };
    return { outcome: code === 0 && written.includes('passed') ? 'passed' : 'none', output };
  }

  /** Rejects if the run is interrupted, but only after the process has ended. */
  async runNode(args, variables) {
    this.signal.throwIfAborted();
    const child = spawn(process.execPath, args, {
      cwd: this.root,
      env: { ...process.env, ...this.variables, ...variables },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    const stop = () => child.kill();
    this.signal.addEventListener('abort', stop);
    const [code] = await once(child, 'close');
    this.signal.removeEventListener('abort', stop);
    this.signal.throwIfAborted();
    return { code, output };
  }

  read(file) {
    return fs.readFileSync(this.resolve(file), 'utf8');
  }

  resolve(file) {
    return path.join(this.root, file);
  }
}

/** Returns the pattern for a test's full name. The placeholders of `test.each` match any text. */
function toPattern(title) {
  const parts = title.split(/%[sdifjop#]|\$[\w.]*\w/);
  return `(^| )${parts.map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')).join('.*')}$`;
}

module.exports = { ScratchCopy };
