/**
 * A program that loads the configuration in its argument and sends a summary to its parent. It is a separate
 * process, because a process loads each module only once.
 */
import { type FailureType, isCadreError } from '../../../core/errors/failures';
import { importConfig } from '../../../assembly/config';
import { type OperatorWaitWarning, findOperatorWaits } from '../../../models/tools/operator-waits';
import { teamHash } from '../../../workers/hashes/team-hash';
import { changesBundle } from '../../../workers/extensions/bundle-extensions';
import type { FunctionWorkflows } from '../worker/function-workflows';
import { listWorkflowModules } from '../../dev-server/cli/workflow-modules';
import { needsShell } from '../worker/needs-shell';

export interface ConfigSummary {
  readonly kind: 'loaded';
  readonly cadre: string;
  readonly team: string;
  readonly hasShell: boolean;
  readonly workflowsPath: string | undefined;
  /** Modules to watch for changes. */
  readonly modules: readonly string[];
  readonly operatorWaits: readonly OperatorWaitWarning[];
  /** Present if the configuration extends the bundle, because plugins cannot be sent to the parent. */
  readonly workflows?: FunctionWorkflows;
}

export type Inspection =
  ConfigSummary | { readonly kind: 'failed'; readonly type: FailureType; readonly message: string };

async function inspect(file: string | undefined): Promise<Inspection> {
  try {
    const config = await importConfig(file);
    const { cadre, agents, tasks, workflowsPath } = config;
    const team = teamHash(agents, tasks);
    const modules = [...Object.keys(require.cache), ...listWorkflowModules(config)];
    const summary = {
      kind: 'loaded',
      cadre,
      team,
      hasShell: needsShell(agents),
      workflowsPath,
      modules,
      operatorWaits: findOperatorWaits(agents),
    } as const;
    if (!changesBundle(config)) return summary;
    const { installRuntime } = await import('../../../workers/runtime.js');
    const { functionWorkflows } = await import('../worker/function-workflows.js');
    installRuntime('WARN');
    return { ...summary, workflows: await functionWorkflows(workflowsPath, config) };
  } catch (error) {
    return {
      kind: 'failed',
      type: isCadreError(error) ? error.type : 'ConfigInvalid',
      message: (error as Error).message,
    };
  }
}

void inspect(process.argv[2]).then((result) => process.send?.(result, () => process.exit()));
