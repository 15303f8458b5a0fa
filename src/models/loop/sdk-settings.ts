/**
 * Classifies each setting of a `ToolLoopAgent` and each field of a tool.
 * `test/models/sdk-agent/settings.test-d.ts` fails when the SDK gains one that is missing here.
 */
import type { ToolLoopAgentSettings, ToolSet } from 'ai';
import { CadreError } from '../../core/errors/failures';
import { isRecord, valueAt } from '../../core/values/json';
import { warnOnce } from '../../util/warn-of-options';
import { isBrowserTool, isRunByProvider } from '../tools/browser-tool';
import type { AiTool, ToolRights } from '../tools/tool-types';

type Settings = Pick<ToolLoopAgentSettings<never, ToolSet>, 'tools' | 'timeout'>;

/** The text is the reason. With `if`, the other values of the field are honoured. */
type Support<Owner> =
  | 'honoured'
  | (({ readonly warned: string } | { readonly refused: string }) & {
      readonly if?: (value: unknown, owner: Owner) => boolean;
    });
type Table<Owner> = Readonly<Record<string, Support<Owner>>>;

const ONLY_IN_STREAM = { warned: 'the AI SDK uses it only in `stream`, and Cadre calls `generate`' };
const RUN_BY_PROVIDER =
  "the provider runs this tool, so Cadre cannot stop a call. Remove the rule, or use the provider's own option for approvals";

export const AGENT_SETTINGS = {
  _internal: 'honoured',
  activeTools: 'honoured',
  allowSystemInMessages: 'honoured',
  callOptionsSchema: 'honoured',
  experimental_download: 'honoured',
  experimental_onStart: 'honoured',
  experimental_onStepStart: 'honoured',
  experimental_refineToolInput: 'honoured',
  experimental_repairToolCall: 'honoured',
  experimental_telemetry: 'honoured',
  frequencyPenalty: 'honoured',
  headers: 'honoured',
  id: 'honoured',
  instructions: 'honoured',
  maxOutputTokens: 'honoured',
  model: 'honoured',
  onEnd: 'honoured',
  onError: 'honoured',
  onFinish: 'honoured',
  onLanguageModelCallEnd: 'honoured',
  onLanguageModelCallStart: 'honoured',
  onStart: 'honoured',
  onStepEnd: 'honoured',
  onStepError: 'honoured',
  onStepFinish: 'honoured',
  onStepStart: 'honoured',
  onToolExecutionEnd: 'honoured',
  onToolExecutionStart: 'honoured',
  onWarning: 'honoured',
  output: 'honoured',
  prepareCall: 'honoured',
  prepareStep: 'honoured',
  presencePenalty: 'honoured',
  providerOptions: 'honoured',
  reasoning: 'honoured',
  repairToolCall: 'honoured',
  runtimeContext: 'honoured',
  seed: 'honoured',
  stopSequences: 'honoured',
  stopWhen: 'honoured',
  telemetry: 'honoured',
  temperature: 'honoured',
  timeout: 'honoured',
  toolApproval: 'honoured',
  toolChoice: 'honoured',
  toolOrder: 'honoured',
  tools: 'honoured',
  toolsContext: 'honoured',
  topK: 'honoured',
  topP: 'honoured',
  experimental_toolApprovalSecret: { warned: 'Cadre keeps approvals on the server' },
  include: { warned: 'Cadre does not keep the bodies of requests and responses' },
  maxRetries: { warned: 'set `policy.retry` of the model agent', if: (count) => count !== 0 },
  onAbort: ONLY_IN_STREAM,
  toolCallConcurrency: {
    refused:
      'a tool without `execute` waits for the later calls of its answer, which the limit would hold back. Remove the setting. Write tools run one after another without it',
    if: (_limit, { tools = {} }) => Object.values(tools).some(isBrowserTool),
  },
  experimental_toolCallers: {
    refused:
      'in code mode, one tool calls others without their approvals and records. Let the model call the tools directly',
    if: (callers, { tools = {} }) =>
      Object.values(callers as Record<string, string[]>)
        .flat()
        .some((name) => tools[name] !== undefined && !readProviderCaller(tools[name])),
  },
} satisfies Table<Settings>;

export const TIMEOUTS = {
  stepMs: 'honoured',
  toolMs: 'honoured',
  tools: 'honoured',
  totalMs: 'honoured',
  chunkMs: ONLY_IN_STREAM,
  firstChunkMs: ONLY_IN_STREAM,
} satisfies Table<object>;

export const TOOL_FIELDS = {
  args: 'honoured',
  contextSchema: 'honoured',
  deferLoading: 'honoured',
  description: 'honoured',
  execute: 'honoured',
  id: 'honoured',
  inputExamples: 'honoured',
  inputSchema: 'honoured',
  isProviderExecuted: 'honoured',
  metadata: 'honoured',
  onInputAvailable: 'honoured',
  onInputStart: 'honoured',
  outputSchema: 'honoured',
  providerOptions: 'honoured',
  strict: 'honoured',
  supportsDeferredResults: 'honoured',
  title: 'honoured',
  toModelOutput: 'honoured',
  type: 'honoured',
  onInputDelta: ONLY_IN_STREAM,
  replay: {
    refused:
      'Cadre runs an interrupted call again. Remove the field, and pass the idempotency key to your service, or use `once`',
    if: (replay) => replay === 'never',
  },
  needsApproval: { refused: RUN_BY_PROVIDER, if: (rule, tool) => rule !== false && isRunByProvider(tool) },
} satisfies Table<AiTool>;

const PLAIN_TOOL_FIELDS: Table<AiTool> = {
  ...TOOL_FIELDS,
  deferLoading: { warned: 'it needs a ToolLoopAgent', if: Boolean },
};

/** The arguments of a call, which `prepareCall` gets next to the settings. */
const CALL_FIELDS = ['prompt', 'messages', 'options', 'experimental_sandbox'];

/** Checks the settings of a `ToolLoopAgent`, or the result of its `prepareCall`. Throws ConfigInvalid. */
export function checkSdkSettings(
  agent: string,
  settings: Settings,
  rights: (tool: string) => ToolRights,
): void {
  checkFields(agent, '', settings, AGENT_SETTINGS);
  if (isRecord(settings.timeout)) checkFields<object>(agent, 'timeout.', settings.timeout, TIMEOUTS);
  for (const [field, value] of Object.entries(settings))
    if (value !== undefined && !Object.hasOwn(AGENT_SETTINGS, field) && !CALL_FIELDS.includes(field))
      warnOnce(`\`${field}\` of the agent "${agent}" may have no effect: Cadre does not know this setting`);
  for (const [name, tool] of Object.entries(settings.tools ?? {})) {
    checkFields(agent, `tools.${name}.`, tool, TOOL_FIELDS);
    refuseBackgroundTool(agent, `tools.${name}`, tool);
    for (const field of ['approval', 'compensate']) {
      const guard: unknown = Reflect.get(tool, field);
      if ((guard === true || typeof guard === 'function') && Reflect.get(rights(name), field) === undefined)
        throw refuseField(agent, `tools.${name}.${field}`, `move it to \`rights.${name}\``);
    }
    if (isRunByProvider(tool)) checkProviderRules(agent, name, settings, rights(name));
  }
}

/** Checks a tool of the AI SDK in `tools` of a model agent. Throws ConfigInvalid. */
export function checkPlainTool(agent: string, path: string, tool: AiTool): void {
  if (Symbol.for('vercel.ai.toolSearch') in tool)
    throw refuseField(agent, path, '`toolSearch()` needs a ToolLoopAgent. Pass one as `agent`');
  refuseBackgroundTool(agent, path, tool);
  checkFields(agent, `${path}.`, tool, PLAIN_TOOL_FIELDS);
}

/** With a tool such as Anthropic's `wait`, the AI SDK runs other tools in the background. */
function refuseBackgroundTool(agent: string, path: string, tool: AiTool): void {
  if (!(Symbol.for('vercel.ai.tool.asyncToolExecution') in tool)) return;
  throw refuseField(
    agent,
    path,
    'it lets calls outlive their step, so a retry would lose their results. Remove it, and use a delegate with `background`',
  );
}

function checkProviderRules(agent: string, name: string, settings: object, { approval }: ToolRights): void {
  if (approval) throw refuseField(agent, `rights.${name}.approval`, RUN_BY_PROVIDER);
  const rules: unknown = Reflect.get(settings, 'toolApproval');
  if (typeof rules === 'function')
    throw refuseField(
      agent,
      'toolApproval',
      `a function for all tools cannot stop ${name}, which the provider runs. Use an object with one entry per tool, and leave ${name} out`,
    );
  const rule = valueAt(rules, [name, 'type']) ?? valueAt(rules, [name]) ?? 'approved';
  if (rule !== 'approved' && rule !== 'not-applicable')
    throw refuseField(agent, `toolApproval.${name}`, RUN_BY_PROVIDER);
}

function checkFields<Owner extends object>(
  agent: string,
  prefix: string,
  owner: Owner,
  table: Table<Owner>,
): void {
  for (const [field, support] of Object.entries(table)) {
    if (support === 'honoured') continue;
    const value: unknown = Reflect.get(owner, field);
    if (value === undefined || value === null || support.if?.(value, owner) === false) continue;
    if ('refused' in support) throw refuseField(agent, prefix + field, support.refused);
    warnOnce(`\`${prefix}${field}\` of the agent "${agent}" has no effect: ${support.warned}`);
  }
}

export function refuseField(agent: string, field: string, reason: string): CadreError {
  return new CadreError('ConfigInvalid', `\`${field}\` of agent "${agent}" is not supported: ${reason}`);
}

/** Returns the caller of a provider's tool that calls other tools. Such calls arrive like those of the model. */
export function readProviderCaller(tool: AiTool): unknown {
  const caller: unknown = Reflect.get(tool, 'experimental_toolCaller');
  return valueAt(caller, ['type']) === 'provider' ? caller : undefined;
}
