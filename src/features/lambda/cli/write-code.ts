/** Builds one version of an emulated function from the project's configuration. */
import { fork } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CadreError } from '../../../core/errors/failures';
import { validName } from '../../../core/naming/names';
import { WORKFLOWS_FILE } from '../../../util/built-function';
import { cannotLoad, configFile } from '../../../assembly/config';
import { HANDLER_FILE } from '../worker/bundle-function';
import { THIS_PLATFORM } from '../worker/copy-packages';
import { writeFunction } from '../worker/write-function';
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import { type FunctionCode, MANIFEST } from './function-code';
import type { ConfigSummary, Inspection } from './inspect-config';
import { functionWorkflows } from '../worker/function-workflows';
import { DIST } from '../../../util/package-folders';
import { LOCAL_GRACE } from '../core/invocation-times';

const DEFAULT_CONFIG = `
    import { researchTeam } from ${JSON.stringify(join(DIST, 'entries', 'research.js'))};
    const config = { agents: researchTeam() }`;

/**
 * Writes the function to the new folder `folder`. `flags` select the configuration. Throws ConfigInvalid and
 * NameInvalid. `onLoaded` receives the summary before the modules are bundled, which may fail.
 */
export async function writeCode(
  flags: CommonFlags,
  folder: string,
  onLoaded?: (summary: ConfigSummary) => void,
): Promise<FunctionCode> {
  await mkdir(folder, { recursive: true });
  const file = configFile(flags.config, process.cwd());
  const project = file === undefined ? process.cwd() : dirname(file);
  const summary = await inspect(file);
  onLoaded?.(summary);
  const { team, hasShell, workflowsPath, cadre: configured, workflows: extended } = summary;
  const cadre = validName('cadre', flags.cadre ?? configured);
  const entry = `
    import { lambdaWorker } from ${JSON.stringify(join(DIST, 'entries', 'lambda.js'))};
    import { defaultOf } from ${JSON.stringify(join(DIST, 'assembly', 'config.js'))};
    ${file === undefined ? DEFAULT_CONFIG : `import * as config from ${JSON.stringify(file)}`};
    export const handler = lambdaWorker({ ...defaultOf(defaultOf(config)), cadre: ${JSON.stringify(cadre)} }, { grace: ${LOCAL_GRACE} });`;
  const workflows = extended ?? (await functionWorkflows(workflowsPath));
  await writeFunction(
    { entry, project, team, hasShell, workflows, local: true, platform: THIS_PLATFORM, include: [] },
    folder,
  );
  const hash = createHash('sha256').update(project);
  for (const name of [HANDLER_FILE, WORKFLOWS_FILE]) hash.update(await readFile(join(folder, name)));
  const code = { cadre, project, digest: hash.digest('hex'), handler: HANDLER_FILE };
  await writeFile(join(folder, MANIFEST), JSON.stringify(code));
  return code;
}

function inspect(file: string | undefined): Promise<ConfigSummary> {
  const program = join(DIST, 'features', 'lambda', 'cli', 'inspect-config.js');
  return new Promise((resolve, reject) => {
    // Output of the configuration goes to standard error, so that `--json` stays valid.
    fork(program, file === undefined ? [] : [file], { execArgv: [], stdio: ['ignore', 2, 2, 'ipc'] })
      .once('message', (result: Inspection) => {
        if (result.kind === 'loaded') resolve(result);
        else reject(new CadreError(result.type, result.message));
      })
      .once('error', reject)
      .once('close', (code) => reject(cannotLoad(file ?? 'the team', `its process ended with code ${code}`)));
  });
}
