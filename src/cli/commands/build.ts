import type { Command } from 'commander';
import { buildId } from '../../workers/build-id';
import { buildOwnWorkflowBundle } from '../../workers/bundle/own-bundle';
import { removeOtherPlatforms } from '../../workers/prune';
import { installRuntime } from '../../workers/runtime';
import { checkSdk, sdkVersion } from '../../client/sdk';
import { buildWorkflowBundle } from '../../workers/bundle/workflow-bundle';
import { buildLambdaCommand } from '../../features/lambda/cli/build-lambda';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { logLevel } from '../../cli-kit/options/log-level';
import type { Output } from '../../cli-kit/output';
import { configOf } from '../../cli-kit/session';
import { omitUndefined } from '../../core/values/omit-undefined';
import { changesBundle } from '../../workers/extensions/bundle-extensions';

interface BuildFlags extends CommonFlags {
  readonly prune?: boolean;
}

export function buildCommand(program: Command, execute: Execute): void {
  const command = program
    .command('build')
    // `--json` after `lambda` belongs to that command.
    .enablePositionalOptions()
    .option('--config <file>', 'configuration file (default: cadre.config.ts or .js in this folder)')
    .option('--prune', 'also remove the native code for other platforms from node_modules')
    .option('--json', 'write JSON to standard output, and everything else to standard error')
    .action((flags: BuildFlags) => execute(flags, (output) => build(flags, output)));
  buildLambdaCommand(command, execute);
}

async function build(flags: BuildFlags, output: Output): Promise<number> {
  checkSdk();
  const config = await configOf(flags);
  const { workflowsPath } = config;
  // The bundler logs through the SDK's runtime.
  installRuntime(logLevel('WARN'));
  const sdk = sdkVersion();
  const workflows = await buildWorkflowBundle();
  const done = output.paint('green', '✓');
  output.line(`${done} workflows bundled for version ${sdk} of the Temporal SDK: ${workflows}`);
  const hasOwn = workflowsPath !== undefined || changesBundle(config);
  const own = hasOwn ? await buildOwnWorkflowBundle(workflowsPath, config) : undefined;
  if (own !== undefined)
    output.line(`${done} your workflows bundled, of ${workflowsPath ?? config.file}: ${own}`);
  const pruned = flags.prune ? removeOtherPlatforms() : undefined;
  if (pruned !== undefined)
    output.line(`${done} native code for other platforms removed: ${Math.round(pruned / 1e6)} MB`);
  output.value({
    build: buildId(),
    sdk,
    workflows,
    ...omitUndefined({ own, pruned }),
  });
  return EXIT.done;
}
