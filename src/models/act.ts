/** The `act` of a model agent. It opens the attempt, the transcript and the tools, and passes them to the conversation. */
import type { ToolSet } from 'ai';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { AgentContext } from '../activities/agent-context';
import { type AttemptState, readAttemptState } from '../activities/attempt/attempt-state';
import { markParsed } from '../activities/attempt/parsed-values';
import type { Role } from '../activities/election/role';
import { failureInfo } from '../core/errors/failure-info';
import { valueAt } from '../core/values/json';
import { omitUndefined } from '../core/values/omit-undefined';
import { isWithWorkspace } from '../core/values/stored-folder';
import { ANSWER_STEP } from '../core/thread/turn';
import { holdsUntrusted } from '../util/untrusted';
import { converse } from './conversation';
import { type Delegates, listDelegateTools, resolveHandoffs } from './delegation/delegates';
import { Delegation } from './delegation/delegation';
import { followRole } from './prompts/follow-role';
import { withHandedFiles } from './delegation/handed-conversation';
import type { Answer, LoopSettings, Reading } from './loop/conversation-options';
import type { LoopFactory } from './loop/loop-factory';
import { type Conversing, StepTranscript } from './loop/transcript';
import { mayHaveUnrecordedEffects } from './loop/unrecorded-effects';
import { listServerTools } from './mcp/active-servers';
import { MEMORY_TOOLS, describeMemory, makeMemoryTools, openChatMemory } from './memory/user-memory';
import type { ModelAgentDefinition, WrappedAgentDefinition } from './model-definition';
import { structured } from './output/structured';
import { runPrepare } from './prepare';
import { buildMessage, buildPrompt, toMessages } from './prompts/prompt';
import { type AcceptedPrompt, PromptFunctions } from './prompts/prompt-functions';
import { Turn } from './thread/turn';
import { checkActiveTools, keepActiveTools } from './tools/active-tools';
import { addTools } from './tools/add-tools';
import { listUsedTools } from './tools/forked-writes';
import { isReadingTool, isWriteTool, providerToolNames } from './tools/provider-tools';
import { ToolRun } from './tools/tool-run';
import type { WorkspaceSettings } from './workspace/options';
import { Workspace } from './workspace/workspace';
import type { JobTools } from './delegation/job-tools';
import { DelegateEnding, findNoWrites, reportWork } from './delegation/report-work';
import { openEarlierCalls } from './delegation/earlier-calls';
import { hasBuiltInAct } from '../activities/definition/built-in-mark';
import { type DoubtSource, findDoubts, describeWarningsSoFar } from './rules/find-doubts';
import { CallCounter } from './rules/call-counter';
import { type CallRules, checkRuleNames, inheritRules, withoutMinimum } from './rules/call-rules';
import { readInheritedCalls } from './rules/inherited-calls';
import { withFailedCalls } from './delegation/failed-calls';
import { modelName } from './providers/model-object';
import { announceNextCall } from '../storage/transcript/view';
import { buildEarlierPrompt } from './earlier-conversations/earlier-prompt';
import { BOARD_TOOLS } from './board/post-note';
import { wording } from '../util/wording';

/** A model agent after the checks of its options. */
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
  /** The option `calls`. Absent if a copy of an earlier release has defined the agent. */
  readonly rules?: CallRules;
}

export interface OpenedAgent<Input, Output> {
  readonly conversation: Omit<Conversing<Output>, 'prompt'>;
  readonly delegation: Delegation;
  readonly turn: Turn<Input> | undefined;
  readonly workspace: Workspace | undefined;
  readonly doubts: DoubtSource;
}

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const CHECKED = Symbol.for('cadre.checked-agent');

/** The mark is a function, so that a logged agent shows no secrets. */
export function markChecked<Agent extends object, Input, Output>(
  agent: Agent,
  checked: CheckedAgent<Input, Output>,
): Agent {
  return { ...agent, [CHECKED]: () => checked };
}

/** Returns undefined unless `modelAgent` has made `agent`. */
export function readChecked(agent: object): CheckedAgent<unknown, unknown> | undefined {
  return (agent as { [CHECKED]?: () => CheckedAgent<unknown, unknown> })[CHECKED]?.();
}

/** Makes the instructions and the tools of a conversation. Rehearsals call it too, so it must write only through `context`. */
export async function openAgent<Input, Output>(
  {
    definition,
    factory,
    delegates,
    jobs,
    per,
    space,
    maxSteps,
    rules: ownRules = new Map(),
  }: CheckedAgent<Input, Output>,
  input: Input,
  context: AgentContext,
): Promise<OpenedAgent<Input, Output>> {
  const { name, output, stream } = definition;
  const prepared = await runPrepare(definition, input, context);
  const { activeTools } = prepared;
  const asked = output === undefined ? undefined : structured(context, `"${name}"`, output);
  const facts = per === undefined ? undefined : await describeMemory(name, per, context);
  const { inactiveServers = {}, ...opened } = await factory.open(context, prepared, [...delegates.keys()]);
  const turn = await Turn.of(definition, input, context);

  const attempt = readAttemptState(context);
  const isChat = turn !== undefined || attempt.remembering?.isConversation === true;
  const chatMemory = isChat && per && facts ? openChatMemory(name, per, context, facts) : undefined;
  const transcript = new StepTranscript(context, { name, input });
  const inherited = context.workspace ?? turn?.workspace;
  const workspace = space && (await Workspace.open(name, space, input, transcript.context, inherited));
  const tools = new ToolRun(transcript.context, attempt, name, workspace);
  if (per !== undefined) tools.memoryTools = MEMORY_TOOLS;
  if (attempt.restarted !== undefined) {
    const used = await listUsedTools(context.artifacts, attempt.restarted);
    tools.usedBeforeFork = used.filter((tool) => !tools.memoryTools.includes(tool));
  }
  const ofJobs = await jobs.open(context, workspace);
  const withJobs = ofJobs ? addTools(opened, ofJobs.tools, 'background jobs') : opened;
  const withBoard = definition.board ? addTools(withJobs, BOARD_TOOLS, 'the board') : withJobs;
  const own = workspace?.addTools(withBoard) ?? withBoard;
  const { settings: declared, ...loop } =
    per === undefined ? own : addTools(own, makeMemoryTools(per, tools, chatMemory), 'the memory');
  tools.trustsTool = (tool) => loop.rights(tool).trusted === true;
  if (activeTools) {
    const known = [
      ...Object.keys(declared.tools ?? {}),
      ...listServerTools(inactiveServers, []),
      ...delegates.keys(),
    ];
    checkActiveTools(name, activeTools, known);
  }
  // The list of `prepare` replaces that of a ToolLoopAgent.
  const { activeTools: _replaced, ...withoutList } = declared;
  const settings: LoopSettings = activeTools ? keepActiveTools(withoutList, activeTools) : declared;
  const active = activeTools
    ? new Map([...delegates].filter(([tool]) => activeTools.includes(tool)))
    : delegates;
  const delegation = new Delegation(
    name,
    active,
    transcript.context,
    tools,
    () => transcript.state.calls ?? [],
    () => transcript.state.maxSteps,
  );
  // A hook may add the tools that only `rights` names.
  const rights = 'agent' in definition ? definition.rights : undefined;
  const replaced = listReplaced(name, attempt);
  const inheritedRules = replaced.flatMap((one) => one.rules ?? []);
  // A required tool of an inactive server stays required.
  const ruledTools = [ownRules, ...inheritedRules].flatMap((one) => [...one.keys()]);
  const names = [
    ...Object.keys({ ...declared.tools, ...rights }),
    ...listServerTools(inactiveServers, ruledTools),
    ...listDelegateTools(delegates),
  ];
  checkRuleNames(name, ownRules.keys(), names);
  const allRules = inheritRules(ownRules, inheritedRules, names);
  const rules = withoutMinimum(allRules, ofJobs?.paused ?? []);
  const check = definition.check ?? replaced.find((one) => one.definition.check)?.definition.check;
  if (rules.size > 0 || check !== undefined) {
    const earlier = await readInheritedCalls({ attempt, tools, rights: loop.rights, settings });
    tools.counter = new CallCounter(rules, names, transcript, earlier);
  }
  const instructions =
    typeof definition.instructions === 'function'
      ? await new PromptFunctions(name, input, context).instructions(definition.instructions)
      : undefined;
  const conversation: Omit<Conversing<Output>, 'prompt'> = {
    ...loop,
    attempt,
    transcript,
    context: transcript.context,
    tools,
    toolSteps: ofJobs?.steps ? new Map([...factory.toolSteps, ...ofJobs.steps]) : factory.toolSteps,
    delegation,
    fixedInstructions:
      instructions === undefined && typeof settings.instructions === 'string'
        ? settings.instructions
        : undefined,
    settings: { ...settings, ...omitUndefined({ instructions, output: asked?.output }) },
    system: [
      ...(tools.counter?.describeRules() ?? []),
      ...(asked?.paragraphs ?? []),
      ...(facts ? [facts] : []),
    ],
    chatMemory,
    board: definition.board ? attempt.board : undefined,
    hasMarkedInstructions: holdsUntrusted(instructions ?? ''),
    maxSteps: prepared.maxSteps ?? maxSteps,
    followsStepCount: 'agent' in definition && (prepared.maxSteps ?? definition.maxSteps) === undefined,
    activeTools,
    callOptions: prepared.options,
    breakerKeys: definition.prepare && {
      prepared: prepared.breaker,
      declared: definition.policy?.breaker?.key,
    },
    ...omitUndefined({ stream }),
    read: asked === undefined ? readWithSdk<Output> : (_answer, text) => asked.read(text),
    ...(check && {
      check: (value, work) => check(value, { ...work, ...describeWarningsSoFar(doubts), input }),
    }),
  };
  const mayWrite = (tool: string): boolean => {
    const delegate = delegates.get(tool);
    if (delegate === undefined) return isWriteTool(conversation, tool);
    return !delegate.isHandoff && (delegate.background === true || !isReadOnly(delegate.agent));
  };
  const doubts: DoubtSource = { attempt, transcript, tools, names, delegates, mayWrite };
  return { conversation, delegation, turn, workspace, doubts };
}

/** Returns the model agents that `agent` has replaced in its step, in their order. */
function listReplaced(
  agent: string,
  { step, replacement, team }: AttemptState,
): CheckedAgent<unknown, unknown>[] {
  if (replacement === undefined || step?.agent !== agent) return [];
  return replacement.replaced.flatMap((one) => readChecked(team?.get(one.agent) ?? {}) ?? []);
}

export async function act<Input, Output>(
  agent: CheckedAgent<Input, Output>,
  input: Input,
  context: AgentContext,
  role?: Role,
): Promise<Output> {
  const { definition, returned } = agent;
  // `callAgent` runs an agent without its team.
  const { team } = readAttemptState(context);
  const delegates = team ? resolveHandoffs(definition.name, agent.delegates, team) : agent.delegates;
  const { conversation, delegation, turn, workspace, doubts } = await openAgent(
    { ...agent, delegates },
    input,
    context,
  );
  const { mayWrite } = doubts;
  const { attempt, transcript } = conversation;
  if (mayHaveUnrecordedEffects(conversation, 'agent' in definition ? definition.agent : undefined))
    attempt.step?.attempt.note?.beginEffect();
  // Other code may call this function in its own step. It must not get an empty text, or leave a history.
  const isOwnStep = attempt.step?.agent === definition.name;
  const mayBeSilent = isOwnStep && attempt.isReadByModel === true && definition.output === undefined;
  const ending = mayBeSilent ? new DelegateEnding(transcript, mayWrite) : undefined;
  const remembering = isOwnStep ? attempt.remembering : undefined;
  const converseInStep = async (): Promise<Output> => {
    const reader = { reader: definition.name, model: modelName(conversation.settings.model), input };
    const remembered = remembering && (await openEarlierCalls(remembering, context, reader));
    const earlier = remembered?.earlier;
    if (earlier?.untrusted) conversation.tools.trust.noteAgentText('text of an earlier call');
    const isConversation = remembering?.isConversation === true;
    const build = isConversation ? buildMessage : buildPrompt;
    const request = await withHandedFiles(await build(definition, input, context), context);
    const calls = attempt.scope?.rowCalls ?? context.artifacts;
    const prompt = await withFailedCalls(request, remembering, calls, remembered?.sender === 'user');
    const opening = {
      prompt: earlier?.isQuoted ? announceNextCall(toMessages(prompt)) : prompt,
      earlierPrompt:
        earlier || isConversation ? undefined : await buildEarlierPrompt(definition, input, context),
    };
    // With a workspace, the agent's output is more than the answer of its model.
    const inRole = role && workspace === undefined ? followRole(conversation, role) : conversation;
    return converse({ ...inRole, ...opening, remembered }, undefined, ending);
  };
  let answer: Output;
  try {
    answer = await (turn?.converse(conversation, mayWrite, ending) ?? converseInStep());
  } finally {
    await workspace?.close();
  }
  const isSilent = ending?.reason !== undefined;
  reportWork(attempt, transcript.state, isSilent, (tool) => agent.delegates.has(tool) || mayWrite(tool));
  attempt.doubts = [...(attempt.doubts ?? []), ...findDoubts(doubts)];
  // A user's function around `act` may write too.
  const isWrapped = !hasBuiltInAct(team?.get(definition.name));
  if (isOwnStep && attempt.isReadByModel && !isWrapped)
    attempt.noWrites = findNoWrites(conversation, mayWrite);

  const { handsOver } = delegation;
  const whole = workspace?.addTo(answer, handsOver) ?? answer;
  // A thread keeps its workspace itself, so the output of a turn is only the answer.
  const isAnswer =
    turn !== undefined && context.step === ANSWER_STEP && (workspace !== undefined || handsOver);
  const value = (isAnswer && isWithWorkspace(whole) ? whole.result : whole) as Output;
  // The conversation, or the schema of the other agent, has checked the answer.
  if (workspace !== undefined || (definition.output !== undefined && handsOver))
    markParsed(context, returned, value);
  return value;
}

/** Returns true for an agent in code with `effect: 'read'`, and a model agent whose tools and delegates only read. */
function isReadOnly(agent: object): boolean {
  const checked = readChecked(agent);
  if (checked === undefined) return Reflect.get(agent, 'effect') === 'read';
  const { definition, delegates, per, space } = checked;
  if (per !== undefined || space !== undefined || Reflect.get(definition, 'mcp') !== undefined) return false;
  const rights = ('agent' in definition ? definition.rights : definition.tools) ?? {};
  const tools = 'agent' in definition ? ((definition.agent.tools ?? {}) as ToolSet) : {};
  return (
    providerToolNames(tools).every((name) => isReadingTool(tools[name]) || Object.hasOwn(rights, name)) &&
    Object.values(rights).every((tool) => valueAt(tool, ['effect']) === 'read') &&
    [...delegates.values()].every((delegate) => isReadOnly(delegate.agent))
  );
}

/** Reads an answer if the definition has no `output`: with the `output` of the AI SDK's agent, or as text. */
async function readWithSdk<Output>(
  { response, usage, finishReason }: Answer,
  text: string,
  output: LoopSettings['output'],
): Promise<Reading<Output>> {
  if (output === undefined)
    return text.trim() === '' ? { problem: 'it was empty' } : { value: text as Output };
  try {
    return {
      value: (await output.parseCompleteOutput({ text }, { response, usage, finishReason })) as Output,
    };
  } catch (error) {
    const { message } = failureInfo(error);
    return { problem: wording(message, { problem: message }) };
  }
}
