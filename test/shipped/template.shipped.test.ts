// Checks the template of `cadre build lambda` with cfn-lint. Needs `python3` with pip.
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder } from '../../src/storage/folders';
import { Cli, type Ended } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const VERSION = '1.65.0';
const MINUTES = 60_000;
const folder = TemporaryFolder.ofEachTest();
const run = promisify(execFile);
let packages: string;

beforeAll(async () => {
  // The packages contain native code for one version of Python.
  const { stdout: python } = await run('python3', ['-c', 'import sys; print(sys.implementation.cache_tag)']);
  packages = join(cacheFolder(), `cfn-lint-${VERSION}-${python.trim()}`);
  if (existsSync(packages)) return;
  const partial = `${packages}.${process.pid}`;
  await run('python3', [
    '-m',
    'pip',
    'install',
    '--quiet',
    '--no-compile',
    '--target',
    partial,
    `cfn-lint==${VERSION}`,
  ]);
  renameSync(partial, packages);
}, 5 * MINUTES);

function lint(template: string): Promise<Ended> {
  const args = [join(packages, 'bin', 'cfn-lint'), '--template', template];
  return new Cli(folder, { PYTHONPATH: packages }).spawn('python3', args).ended;
}

test(
  'cfn-lint accepts the template of a build, and rejects a broken copy',
  async () => {
    folder.install();
    folder.write('lambda.js', `exports.handler = require('cadre/lambda').lambdaWorker();`);
    const cli = new Cli(folder, { CADRE_MODEL: 'openai/gpt-5' });
    const built = await cli.json([
      'build',
      'lambda',
      '--secret',
      'SHOP_TOKEN',
      '--env',
      'MODE=a=b',
      'lambda.js',
    ]);
    expect(built).toMatchObject({ runtime: 'nodejs26.x' });
    const template = String(built['template']);
    expect(await lint(template)).toMatchObject({ code: 0, stdout: '' });

    const text = readFileSync(template, 'utf8');
    expect(text).toContain('"MODE": "a=b"');
    expect(text).toContain(':SecretString:SHOP_TOKEN}}');
    const [, code = ''] = /"Code": "(.*)"/.exec(text) ?? [];
    expect(existsSync(join(dirname(template), code, 'index.js'))).toBe(true);
    const broken = await lint(folder.write('broken.json', text.replace('Bucket.Arn', 'Bucket.Nothing')));
    expect(broken.stdout).toContain('Nothing');
  },
  5 * MINUTES,
);
