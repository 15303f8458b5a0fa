/** Sends one recorded model call again. Its only write is the new answer, through the `calls` that it is given. */
import type { AgentContext } from '../../../activities/agent-context';
import type { CadreConfig } from '../../../activities/define-config';
import { DEFAULT_CADRE } from '../../../core/names';
import { omitUndefined } from '../../../core/omit-undefined';
import { openForTask } from '../../../models/call/call-model';
import { priceCall } from '../../../models/call/price-call';
import { sendCall } from '../../../models/call/send-call';
import { outputTokensFor } from '../../../models/cost/output-tokens';
import { hashSettings } from '../../../models/loop/request-settings';
import { priceOf, usageOf } from '../../../models/prices';
import { languageModel, modelName } from '../../../models/providers/model-object';
import { readModelHost } from '../../../models/providers/providers';
import { hashJson } from '../../../util/hash-json';
import { buildRequest } from './build-request';
import { toCallAnswer } from './call-answer';
import type { CallRecords } from './call-records';
import { type CheckedCall, checkCall, readProvider } from './check-call';
import { openLocalConversation } from './local-conversation';
import { failSetup, toNotRehearsed } from './not-rehearsed';
import { makeReadOnlyContext } from './read-only-context';
import type { CallChange, CallEstimate, CallRef, NotRehearsed, RehearsedCall } from './types';

/** A time with seconds. Instructions that only tell another time count as the same request. */
const TIMESTAMP = /(?:\d{4}-\d\d-\d\dT)?\d?\d:\d\d:\d\d(?:\.\d+)?/g;

export interface CallSource {
  readonly records: CallRecords;
  /** The local agents, and the name of the team that has made the calls. */
  readonly config: Pick<CadreConfig, 'agents' | 'cadre'>;
}

type SendingContext = Pick<AgentContext, 'calls' | 'signal' | 'log'>;

/** Runs no function of the team, so `rehearseCall` may still find a reason against the call. */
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
    return await send(source, ref, await findAndCheck(source, ref, change), context);
  } catch (error) {
    context.signal.throwIfAborted();
    return toNotRehearsed(error);
  }
}

async function findAndCheck(
  { records, config }: CallSource,
  ref: CallRef,
  change: CallChange,
): Promise<CheckedCall> {
  return checkCall(await records.find(ref), config.agents ?? [], change);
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

async function send(
  { records, config }: CallSource,
  ref: CallRef,
  checked: CheckedCall,
  { calls, signal, log }: SendingContext,
): Promise<RehearsedCall> {
  const { agent, step, change } = checked;
  const { entry, record } = checked.call;
  const team = { temporal: records.source.temporal, cadre: config.cadre ?? DEFAULT_CADRE };
  const conversation = await openLocalConversation(checked, () =>
    makeReadOnlyContext({ ...team, agent, step, signal, log }),
  ).catch(failSetup);
  const model = await openForTask(languageModel(checked.model), conversation.stream, ref.task);
  const { name } = model;
  const request = await buildRequest(checked, conversation, model, signal);
  const priced = priceCall(model, request, outputTokensFor(name));
  const system = request.prompt.filter(({ role }) => role === 'system');
  const asked = request.prompt.findLast((message) => message.role === 'user')?.content ?? [];
  // The record gets no copy of the prompt. A smaller reservation could cut the answer off, which would look like a change.
  const { messages: _messages, reservesLess: _less, ...call } = priced.call;
  const unseen = { signal, log, stream: () => undefined, decide: () => undefined };
  const result = await calls.run({
    ...call,
    request: {
      ref,
      change,
      sent: hashJson([JSON.stringify(system).replace(TIMESTAMP, ''), hashSettings(request)]),
    },
    unordered: true,
    run: (reserved) => sendCall(model, priced.limitTo(reserved), unseen),
  });
  return {
    kind: 'rehearsed',
    input: asked.flatMap((part) => (part.type === 'text' ? [part.text] : [])).join('\n\n'),
    recorded: toCallAnswer(entry.name, record, conversation.rights),
    answer: toCallAnswer(
      name,
      { result, ...omitUndefined({ usage: call.usageOf?.(result) }) },
      conversation.rights,
    ),
    ...(change.baseline && entry.settings === undefined && { usesLocalSettings: true }),
  };
}
