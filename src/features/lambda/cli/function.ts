/** Runs a function of `cadre dev --serverless` in the emulator, with the project as its working directory. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { CadreConfig } from '../../../activities/team/cadre-config';
import type { LambdaHandler } from '../../../entries/lambda';
import { CODE_FOLDER, readCode } from './function-code';
import { LOCAL_GRACE } from '../core/invocation-times';

let loaded: Promise<LambdaHandler> | undefined;

export const handler: LambdaHandler = async (event, context) => {
  loaded ??= load(process.env[CODE_FOLDER] ?? '');
  return (await loaded)(event, context);
};

async function load(folder: string): Promise<LambdaHandler> {
  process.setSourceMapsEnabled(true);
  const code = readCode(folder);
  if (code === undefined) throw new Error(`There is no function in ${folder}`);
  process.chdir(code.project);
  if (code.handler === undefined) return legacyHandler(folder, code.cadre);
  const built = (await import(pathToFileURL(join(folder, code.handler)).href)) as { handler: LambdaHandler };
  return built.handler;
}

/** Loads a version that an earlier release has stored, so that its tasks can finish. */
async function legacyHandler(folder: string, cadre: string): Promise<LambdaHandler> {
  const { lambdaWorker } = await import('../../../entries/lambda.js');
  const { defaultOf } = await import('../../../assembly/config.js');
  const { BUNDLED } = await import('../../../workers/bundle/own-bundle.js');
  const file = join(folder, 'config.cjs');
  const workflows = join(folder, `workflows${BUNDLED}`);
  // The module is a promise if it has a top-level `await`.
  const config = defaultOf(defaultOf(existsSync(file) ? await createRequire(file)(file) : {})) as CadreConfig;
  return lambdaWorker(
    { ...config, cadre, ...(existsSync(workflows) ? { workflows } : {}) },
    { grace: LOCAL_GRACE },
  );
}
