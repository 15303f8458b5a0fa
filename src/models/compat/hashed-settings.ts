/**
 * Reproduces the field `settings` of a model agent. Only the team hashes of earlier releases read it
 * (`workers/compat/earlier-hashes.ts`), so its values must never change.
 */
import type { ToolSet } from 'ai';
import type { AnyAgent } from '../../activities/define-agent';
import { canonicalJson } from '../../core/values/json';
import type { AnyTools } from '../tools/model-tools';
import { modelName } from '../providers/model-object';
import type { AcceptedPrompt } from '../prompts/prompt-functions';
import type { Model } from '../loop/conversation-options';
import type { ModelAgentDefinition, WrappedAgentDefinition } from '../model-definition';
import type { ToolRights } from '../tools/tool-types';
import { NEVER_ASK, type WorkspaceSettings } from '../workspace/options';
import type { LoopFactory } from '../loop/loop-factory';

type Handoff = AnyAgent | string;

type Definition<Input, Output> =
  | ModelAgentDefinition<Input, Output, unknown, Handoff, AcceptedPrompt>
  | WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt>;

/** The values that `modelAgent` has derived from a definition. */
interface Resolved {
  readonly factory: Pick<LoopFactory, 'model' | 'option'>;
  readonly delegates: readonly string[];
  readonly per: string | undefined;
  readonly space: WorkspaceSettings | undefined;
}

export function listHashedSettings<Input, Output>(
  definition: Definition<Input, Output>,
  { factory, delegates, per, space }: Resolved,
): (string | number | undefined)[] {
  return [
    factory.model,
    ...('agent' in definition ? [] : readSettings(definition)),
    ...delegates,
    ...[factory.option]
      .flat()
      .slice(1)
      .map((one) => modelName(one as Model)),
    ...readPromptFunctions(definition),
    ...(per === undefined ? [] : [`memory: ${per}`]),
    ...(space ? [readWorkspaceSetting(space)] : []),
  ];
}

/** Returns the settings that distinguish two agents with the same `act` function. */
function readSettings<Input, Output>({
  instructions,
  temperature,
  maxOutputTokens,
  reasoningEffort,
  providerOptions,
  tools,
}: ModelAgentDefinition<Input, Output, unknown, Handoff, AcceptedPrompt>): (string | number | undefined)[] {
  const effort = reasoningEffort === undefined ? [] : [reasoningEffort];
  const options = providerOptions === undefined ? [] : [canonicalJson(providerOptions)];
  const text = typeof instructions === 'string' ? instructions : undefined;
  return [text, temperature, maxOutputTokens, ...Object.keys(tools ?? {}), ...effort, ...options];
}

/** Returns the source code of the prompt functions and the approval rules, each with its name. */
function readPromptFunctions<Input, Output>(definition: Definition<Input, Output>): string[] {
  const { instructions, prompt } = definition;
  const rights: [string, ToolRights][] =
    'agent' in definition
      ? Object.entries(definition.rights ?? {})
      : [
          ...Object.entries((definition.tools ?? {}) as AnyTools),
          ...Object.values(definition.mcp ?? {}).flatMap(({ tools }) =>
            tools === 'all' ? [] : Object.entries<ToolRights>(tools),
          ),
        ];
  const own = 'agent' in definition ? Object.entries((definition.agent.tools ?? {}) as ToolSet) : [];
  const rules = [
    ...Object.entries({ instructions, prompt }),
    ...rights.map(([tool, { approval }]) => [`${tool}.approval`, approval] as const),
    ...own.map(([tool, { needsApproval }]) => [`${tool}.needsApproval`, needsApproval] as const),
  ];
  return rules.flatMap(([field, rule]) =>
    rule === true || typeof rule === 'function' ? [`${field}: ${String(rule)}`] : [],
  );
}

function readWorkspaceSetting(space: WorkspaceSettings): string {
  const { approval } = space.rights;
  const rule = approval === NEVER_ASK ? '() => false' : String(approval);
  return `workspace: ${JSON.stringify(space)} ${String(space.from)} ${rule}`;
}
