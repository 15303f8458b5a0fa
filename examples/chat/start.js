// Installs what is missing, then runs the model, and `cadre dev` with the web server. Arguments go to `cadre dev`.
const { execFileSync, spawn } = require('node:child_process');
const { existsSync, rmSync } = require('node:fs');
const { join } = require('node:path');

process.chdir(__dirname);
process.env.NEXT_TELEMETRY_DISABLED = '1';
const CADRE = join(__dirname, '..', '..');
const QUIET = ['--ignore-scripts', '--no-audit', '--no-fund'];

const run = (command, ...args) => execFileSync(command, args, { stdio: ['ignore', 'inherit', 'inherit'] });
const program = (name) => join(__dirname, 'node_modules', '.bin', name);

/** Installs the locked packages, and a packed copy of the Cadre that contains this example. */
function install() {
  const prepare = join(CADRE, 'scripts', 'prepare.js');
  if (existsSync(prepare)) run(process.execPath, prepare);
  run('npm', 'ci', ...QUIET);
  const packed = execFileSync('npm', ['pack', CADRE, '--ignore-scripts', '--silent'], { encoding: 'utf8' });
  const tarball = join(__dirname, packed.trim().split('\n').at(-1));
  run('npm', 'install', '--no-save', ...QUIET, tarball);
  rmSync(tarball);
}

async function startModel() {
  const { ScriptedModel } = require('cadre/testing');
  const model = await ScriptedModel.start(require('./script').supportScript(), { strict: true });
  Object.assign(process.env, {
    CADRE_MODEL: 'openai/gpt-6-luna',
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'any',
  });
  return model;
}

async function main() {
  if (!existsSync(program('cadre'))) install();
  run(program('next'), 'build');
  const model = process.env.CADRE_MODEL ? undefined : await startModel();
  process.env.REFUNDS_FILE ??= join(__dirname, 'refunds.log');
  process.env.BOOKINGS_FILE ??= join(__dirname, 'bookings.log');
  const web = ['next', 'start', '--hostname', '127.0.0.1'];
  // The child has its own process group, so it gets Ctrl-C only once, from this process.
  const dev = spawn(program('cadre'), ['dev', ...process.argv.slice(2), '--', ...web], {
    stdio: ['ignore', 'inherit', 'inherit'],
    detached: true,
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => dev.kill('SIGTERM'));
  process.exitCode = (await new Promise((resolve) => dev.once('exit', resolve))) ?? 1;
  await model?.close();
}

void main();
