/**
 * Loads the configuration of a test. Cadre's loader for TypeScript makes its own copies of the project's modules. A
 * test's mocks and spies would miss these copies, and the real effects would run.
 */
import type * as inspector from 'node:inspector';
import { createRequire } from 'node:module';
import { dirname, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CadreConfig } from '../../activities/team/cadre-config';
import { type LoadedConfig, configFile, importConfig, resolveConfig } from '../../assembly/config';
import { CadreError } from '../../core/errors/failures';
import { loadEnvFile } from '../../util/env/env-file';
import { isTypeScript } from '../../workers/compile/load-module';

/** The files that have passed {@link findSecondCopy}, which takes a third of a second. */
const checked = new Set<string>();

/** `owner`: the name of the helper. Throws ConfigInvalid. */
export async function loadTestConfig(owner: string, given?: string | CadreConfig): Promise<LoadedConfig> {
  if (typeof given === 'object') return resolveConfig(given, process.cwd());
  const file = configFile(given, process.cwd());
  if (file === undefined) return importConfig();
  const refusal = (problem: string, cause?: unknown): CadreError =>
    new CadreError(
      'ConfigInvalid',
      `${problem}. Import the configuration in the test, and pass it: \`import config from './${relative('.', file)}'\`, then \`${owner}(name, input, { config })\``,
      { cause },
    );
  const missedMocks = `${owner} would load a second copy of the project, which ignores the test's mocks`;
  if (process.env['VITEST']) throw refusal(`Under Vitest, ${missedMocks}`);
  // Node or Jest loads JavaScript itself.
  if (!isTypeScript(file)) return importConfig(file);
  if (isInJest()) return requireInJest(file, refusal);
  if (process.execArgv.includes('--experimental-test-module-mocks')) throw refusal(missedMocks);
  const config = await importConfig(file);
  const copied = checked.has(file) ? undefined : findSecondCopy();
  if (copied !== undefined)
    throw refusal(
      `The test imports ${copied}, but ${owner} has loaded a second copy, which ignores its fakes`,
    );
  checked.add(file);
  return config;
}

/** Child processes inherit Jest's variable, but not its sandbox, in which Node's functions come from another realm. */
function isInJest(): boolean {
  return process.env['JEST_WORKER_ID'] !== undefined && dirname.constructor !== Function;
}

function requireInJest(file: string, refusal: (problem: string, cause: unknown) => CadreError): LoadedConfig {
  loadEnvFile(dirname(file));
  let exports: unknown;
  try {
    exports = createRequire(file)(file);
  } catch (cause) {
    throw refusal(`Jest cannot require ${file} (${String(cause).split('\n')[0]})`, cause);
  }
  return resolveConfig(exports, dirname(file), file);
}

/** Returns a file of the project that runs both as an ES module and as a script. Only the inspector lists ES modules. */
function findSecondCopy(): string | undefined {
  const [modules, scripts] = [new Set<string>(), new Set<string>()];
  const session = new (require('node:inspector') as typeof inspector).Session();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params: { url, isModule } }) => {
    if (url.startsWith('file:') && !url.includes('/node_modules/'))
      (isModule ? modules : scripts).add(fileURLToPath(url));
  });
  // This reports all loaded scripts before it returns.
  session.post('Debugger.enable');
  session.disconnect();
  const [file] = modules.intersection(scripts);
  return file && relative('.', file);
}
