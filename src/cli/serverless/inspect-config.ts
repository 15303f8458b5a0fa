/**
 * A program that loads the configuration in its argument and sends a summary to its parent. It is a separate
 * process, because a process loads each module only once.
 */
import { type FailureType, isCadreError } from '../../core/failures';
import { importConfig } from '../../workers/config';
import { teamHash } from '../../workers/team-hash';

export interface ConfigSummary {
  readonly kind: 'loaded';
  readonly cadre: string;
  readonly team: string;
  readonly workflowsPath: string | undefined;
}

export type Inspection =
  | ConfigSummary
  | { readonly kind: 'failed'; readonly type: FailureType; readonly message: string };

async function inspect(file: string | undefined): Promise<Inspection> {
  try {
    const { cadre, agents, tasks, workflowsPath } = await importConfig(file);
    return { kind: 'loaded', cadre, team: teamHash(agents, tasks), workflowsPath };
  } catch (error) {
    return {
      kind: 'failed',
      type: isCadreError(error) ? error.type : 'ConfigInvalid',
      message: (error as Error).message,
    };
  }
}

void inspect(process.argv[2]).then((result) => process.send?.(result, () => process.exit()));
