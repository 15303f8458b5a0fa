/** A model agent after the checks of its options, and the mark that keeps it on the agent. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CHECKED, readMark } from './checked-mark';
import type { Delegates } from './delegation/delegates';
import type { JobTools } from './jobs/job-tools';
import type { LoopFactory } from './loop/loop-factory';
import type { ModelAgentDefinition, WrappedAgentDefinition } from './model-definition';
import type { AcceptedPrompt } from './prompts/prompt-functions';
import type { CallRules } from './rules/call-rules';
import type { WorkspaceSettings } from './workspace/options';

export interface CheckedAgent<Input, Output> {
  readonly definition:
    | ModelAgentDefinition<Input, Output, unknown, unknown, AcceptedPrompt>
    | WrappedAgentDefinition<Input, Output, unknown, AcceptedPrompt>;
  readonly factory: LoopFactory;
  readonly delegates: Delegates;
  readonly jobs: JobTools;
  /** The field of the context that names the user, if the agent has a memory. */
  readonly per: string | undefined;
  readonly space: WorkspaceSettings | undefined;
  /** The schema of the step's output. */
  readonly returned: StandardSchemaV1<unknown, Output>;
  readonly maxSteps: number;
  /** The option `calls`. */
  readonly rules: CallRules;
}

/** The mark is a function, so that a logged agent shows no secrets. */
export function markChecked<Agent extends object, Input, Output>(
  agent: Agent,
  checked: CheckedAgent<Input, Output>,
): Agent {
  return { ...agent, [CHECKED]: () => checked };
}

/** Returns undefined unless `modelAgent` has made `agent`. */
export function readChecked(agent: object): CheckedAgent<unknown, unknown> | undefined {
  return readMark(agent) as CheckedAgent<unknown, unknown> | undefined;
}
