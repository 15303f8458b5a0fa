/** The `act` of a model agent. It opens the transcript, the tools and the parts, and passes them to the conversation. */
import type { AgentContext } from '../activities/agent-context';
import { type AttemptState, readAttemptState } from '../activities/attempt/attempt-state';
import { markParsed } from '../activities/attempt/parsed-values';
import type { Role } from '../activities/election/role';
import { failureInfo } from '../core/errors/failure-info';
import { omitUndefined } from '../core/values/omit-undefined';
import { isWithWorkspace } from '../core/values/stored-folder';
import { ANSWER_STEP } from '../core/thread/turn';
import { holdsUntrusted } from '../util/untrusted';
import { type CheckedAgent, readChecked } from './checked-agent';
import { converse } from './conversation';
import { resolveHandoffs } from './delegation/delegates';
import { Delegation } from './delegation/delegation';
import { copyConversation } from './fork/copy-conversation';
import { openHistory } from './gate/open-history';
import { followRole } from './prompts/follow-role';
import { withHandedFiles } from './delegation/handed-conversation';
import type { Answer, LoopSettings, Reading } from './loop/conversation-options';
import type { WithParts } from './loop/part-list';
import { StepTranscript } from './loop/transcript';
import { mayHaveUnrecordedEffects } from './loop/unrecorded-effects';
import { type OpenedParts, openParts } from './open-parts';
import { structured } from './output/structured';
import { runPrepare } from './prepare';
import { buildMessage, buildPrompt, toMessages } from './prompts/prompt';
import { PromptFunctions } from './prompts/prompt-functions';
import { Turn } from './thread/turn';
import { openForkedWrites } from './tools/forked-writes';
import { isOutputTrusted } from './tools/output-trust';
import { ToolRun } from './tools/tool-run';
import { DelegateEnding, findNoWrites, reportWork } from './delegation/report-work';
import { openEarlierCalls } from './delegation/earlier-calls';
import { hasBuiltInAct } from '../activities/definition/built-in-mark';
import { findWarnings } from './rules/find-warnings';
import { withFailedCalls } from './delegation/failed-calls';
import { modelName } from './providers/model-object';
import { announceNextCall } from '../storage/transcript/view';
import { buildEarlierPrompt } from './earlier-conversations/earlier-prompt';
import { wording } from '../util/wording';

export interface OpenedAgent<Input, Output> extends Pick<OpenedParts, 'workspace' | 'warningSource'> {
  readonly conversation: Omit<WithParts<Output>, 'prompt'>;
  readonly delegation: Delegation;
  readonly turn: Turn<Input> | undefined;
}

/** Makes the instructions and the tools of a conversation. Rehearsals call it too, so it must write only through `context`. */
export async function openAgent<Input, Output>(
  agent: CheckedAgent<Input, Output>,
  input: Input,
  context: AgentContext,
): Promise<OpenedAgent<Input, Output>> {
  const { definition, maxSteps } = agent;
  const { name, output, stream } = definition;
  const prepared = await runPrepare(definition, input, context);
  const asked = output === undefined ? undefined : structured(context, `"${name}"`, output);
  const turn = await Turn.of(definition, input, context);
  const attempt = readAttemptState(context);
  const transcript = new StepTranscript(context, { name, input });
  const tools = new ToolRun(transcript.context, attempt, name);
  const setup = {
    agent,
    replaced: listReplaced(name, attempt),
    input,
    context,
    attempt,
    prepared,
    turn,
    transcript,
    tools,
    outputParagraphs: asked?.paragraphs ?? [],
  };
  const { parts, agentTools, workspace, warningSource } = await openParts(setup);
  tools.rights = agentTools.rights;
  tools.history = await openHistory(setup, agentTools);
  const { settings, ...loop } = agentTools.loop;
  tools.findRights = loop.rights;
  tools.fork = await openForkedWrites(setup, (tool) => loop.toolSteps.has(tool));
  const isLimitUnset = (prepared.maxSteps ?? definition.maxSteps) === undefined;
  const followsStepCount = isLimitUnset && 'agent' in definition;
  const hasDefaultSteps = isLimitUnset && !followsStepCount;
  const delegation = new Delegation(agentTools.activeDelegates, tools, transcript, hasDefaultSteps);
  const instructions =
    typeof definition.instructions === 'function'
      ? await new PromptFunctions(name, input, context).instructions(definition.instructions)
      : undefined;
  const conversation: Omit<WithParts<Output>, 'prompt'> = {
    ...loop,
    attempt,
    transcript,
    context: transcript.context,
    tools,
    parts,
    requiredCalls: parts.requiredCalls,
    delegation,
    fixedInstructions:
      instructions === undefined && typeof settings.instructions === 'string'
        ? settings.instructions
        : undefined,
    settings: { ...settings, ...omitUndefined({ instructions, output: asked?.output }) },
    system: parts.paragraphs,
    hasMarkedInstructions: holdsUntrusted(instructions ?? ''),
    maxSteps: prepared.maxSteps ?? maxSteps,
    followsStepCount,
    hasDefaultSteps,
    activeTools: prepared.activeTools,
    callOptions: prepared.options,
    breakerKeys: definition.prepare && {
      prepared: prepared.breaker,
      declared: definition.policy?.breaker?.key,
    },
    ...omitUndefined({ stream }),
    read: asked === undefined ? readWithSdk<Output> : (_answer, text) => asked.read(text),
  };
  return { conversation, delegation, turn, workspace, warningSource };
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
  await copyConversation(definition.name, input, context);
  const { conversation, delegation, turn, workspace, warningSource } = await openAgent(
    { ...agent, delegates },
    input,
    context,
  );
  const { mayWrite } = warningSource;
  const { attempt, transcript } = conversation;
  if (mayHaveUnrecordedEffects(conversation, 'agent' in definition ? definition.agent : undefined))
    await attempt.step?.attempt.note?.beginEffect();
  // Other code may call this function in its own step. It must not get an empty text, or leave a history.
  const isOwnStep = attempt.step?.agent === definition.name;
  const mayBeSilent = isOwnStep && attempt.isReadByModel === true && definition.output === undefined;
  // A user's function around `act` may write too, and may parse the answer.
  const isWrapped = !hasBuiltInAct(team?.get(definition.name));
  const ending = mayBeSilent ? new DelegateEnding(transcript, mayWrite, isWrapped) : undefined;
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
    await conversation.parts.close();
  }
  const isSilent = ending?.reason !== undefined;
  reportWork(conversation, isSilent, (tool) => agent.delegates.has(tool) || mayWrite(tool));
  attempt.doubts = [...(attempt.doubts ?? []), ...findWarnings(warningSource)];
  if (isOwnStep && attempt.isReadByModel && !isWrapped)
    attempt.noWrites = findNoWrites(conversation, mayWrite);
  if (isOutputTrusted(agent, context, conversation.tools.trust)) attempt.isOutputTrusted = true;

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
