/** Sends one recorded model call again. Its only write is the new answer, through the `calls` that it is given. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { AgentContext } from '../../../activities/agent-context';
import type { CadreConfig } from '../../../activities/team/cadre-config';
import { DEFAULT_CADRE } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { describeReuse, openForTask } from '../../../models/call/call-model';
import { priceCall } from '../../../models/call/price-call';
import { type OpenModel, sendCall } from '../../../models/call/send-call';
import { outputTokensFor } from '../../../models/cost/output-tokens';
import { NamedRequest } from '../../../models/file-names/named-request';
import { priceOf, usageOf } from '../../../models/cost/prices';
import { languageModel, modelName } from '../../../models/providers/model-object';
import { readModelHost } from '../../../models/providers/providers';
import { hasSameCalls } from '../client/compare-answers';
import { buildRequest } from './build-request';
import { toCallAnswer } from './call-answer';
import type { CallRecords } from './call-records';
import { checkAnswer } from './check-answer';
import { type CheckedCall, checkCall, readProvider } from './check-call';
import { describeContext } from './describe-context';
import { findUntried } from './find-untried';
import { type LocalConversation, openLocalConversation } from './local-conversation';
import { failSetup, toNotRehearsed } from './not-rehearsed';
import { makeReadOnlyContext } from './read-only-context';
import { identifyRequest, withUntried } from './request-identity';
import type {
  CallAnswer,
  CallChange,
  CallEstimate,
  CallRef,
  NotRehearsed,
  RehearsedCall,
  RequestIdentity,
} from './types';

export interface CallSource {
  readonly records: CallRecords;
  /** The local agents, and the name of the team that has made the calls. */
  readonly config: Pick<CadreConfig, 'agents' | 'cadre'>;
}

interface PreparedCall {
  readonly conversation: LocalConversation;
  readonly model: OpenModel;
  readonly request: LanguageModelV3CallOptions;
  readonly identity: RequestIdentity;
}

/** An estimate has no log. `prepare` runs again when the call is sent. */
const SILENT_LOG: AgentContext['log'] = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

type SendingContext = Pick<AgentContext, 'calls' | 'signal' | 'log'>;

/** Runs no function of the team except `prepare`, so `rehearseCall` may still find a reason against the call. */
export function estimateCall(
  source: CallSource,
  ref: CallRef,
  change: CallChange,
): Promise<CallEstimate | NotRehearsed> {
  return findAndCheck(source, ref, change).then(estimate, toNotRehearsed);
}

/** Throws the errors of models, budgets and stores. It never passes the call to another model of the agent's list. */
export async function rehearseCall(
  source: CallSource,
  ref: CallRef,
  change: CallChange,
  context: SendingContext,
): Promise<RehearsedCall | NotRehearsed> {
  try {
    return await send(source, ref, await findAndCheck(source, ref, change, context), context);
  } catch (error) {
    context.signal.throwIfAborted();
    return toNotRehearsed(error);
  }
}

/** Identifies the request that would be sent now, for its earlier `answer`. Returns undefined if the call cannot be rehearsed. */
export async function identifyCall(
  source: CallSource,
  ref: CallRef,
  change: CallChange,
  answer: CallAnswer,
  signal: AbortSignal,
): Promise<RequestIdentity | undefined> {
  const context = { signal, log: SILENT_LOG };
  try {
    const checked = await findAndCheck(source, ref, change, context);
    const { conversation, request, identity } = await prepare(source, checked, context);
    return withUntried(identity, await findUntried({ checked, conversation, request, answer }));
  } catch (error) {
    return void toNotRehearsed(error);
  }
}

/** Throws Unrehearsable. */
export async function findAndCheck(
  { records, config }: CallSource,
  ref: CallRef,
  change: CallChange,
  { signal, log }: Omit<SendingContext, 'calls'> = { signal: new AbortController().signal, log: SILENT_LOG },
): Promise<CheckedCall> {
  const found = await records.find(ref);
  const team = { temporal: records.source.temporal, cadre: config.cadre ?? DEFAULT_CADRE };
  return checkCall(found, config.agents ?? [], change, (agent) =>
    makeReadOnlyContext({ ...team, agent, step: found.step, signal, log }),
  );
}

/** The provider's cache has expired since the call, so all input counts at the full price. */
function estimate({ call, model }: CheckedCall): CallEstimate {
  const name = modelName(model);
  const { inputTokens = 0, outputTokens = 0 } = call.record.usage ?? {};
  const { tokens, microUsd, calls, unpriced } = usageOf(name, { inputTokens, outputTokens }, priceOf(name));
  const host = typeof model === 'string' ? readModelHost(model) : undefined;
  return {
    kind: 'estimated',
    model: name,
    provider: readProvider(name),
    expected: { tokens, microUsd, calls },
    ...omitUndefined({ host, unpriced }),
  };
}

async function prepare(
  { records, config }: CallSource,
  checked: CheckedCall,
  { signal, log }: Omit<SendingContext, 'calls'>,
): Promise<PreparedCall> {
  const { agent, step } = checked;
  const team = { temporal: records.source.temporal, cadre: config.cadre ?? DEFAULT_CADRE };
  const conversation = await openLocalConversation(checked, () =>
    makeReadOnlyContext({ ...team, agent, step, signal, log }),
  ).catch(failSetup);
  const model = await openForTask(languageModel(checked.model), conversation.stream, step.task.id);
  const request = await buildRequest(checked, conversation, model, signal);
  return { conversation, model, request, identity: identifyRequest(request, conversation.madeAt) };
}

async function send(
  source: CallSource,
  ref: CallRef,
  checked: CheckedCall,
  { calls, signal, log }: SendingContext,
): Promise<RehearsedCall> {
  const { change } = checked;
  const { entry, record } = checked.call;
  const { conversation, model, request, identity } = await prepare(source, checked, { signal, log });
  const { name } = model;
  const named = await NamedRequest.of(request);
  const priced = priceCall(model, named?.request ?? request, outputTokensFor(name));
  const asked = request.prompt.findLast((message) => message.role === 'user')?.content ?? [];
  // The record gets no copy of the prompt. A smaller reservation could cut the answer off, which would look like a change.
  const { messages: _messages, reservesLess: _less, ...call } = priced.call;
  const unseen = { signal, log, stream: () => undefined, decide: () => undefined };
  const reuse = describeReuse(conversation);
  const result = await calls.run({
    ...call,
    request: { ref, change, sent: identity.hash },
    unordered: true,
    run: (reserved) => sendCall({ ...model, named, reuse }, priced.limitTo(reserved), unseen),
  });
  const recorded = toCallAnswer(entry.name, record, conversation.rights);
  const usage = call.usageOf?.(result);
  const answer = toCallAnswer(name, { result, ...omitUndefined({ usage }) }, conversation.rights);
  const context = describeContext(checked, request, { recorded, answer }, conversation.rights);
  if (hasSameCalls({ recorded, answer, context })) checkAnswer(checked, request, result);
  const untried = await findUntried({ checked, conversation, request, answer });
  return {
    kind: 'rehearsed',
    request: withUntried(identity, untried),
    input: asked.flatMap((part) => (part.type === 'text' ? [part.text] : [])).join('\n\n'),
    recorded,
    answer,
    context,
    ...(untried.length > 0 && { untried }),
    ...(change.baseline && entry.settings === undefined && { usesLocalSettings: true }),
  };
}
