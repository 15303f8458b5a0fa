/** Finds changes that act after the model has answered, so that an equal answer does not show them. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { deepCopy } from '../../../core/values/deep-copy';
import { canonicalJson, isRecord, parseJson, valueAt } from '../../../core/values/json';
import { agentOf, planStep, stepState } from '../../../core/event-log/state';
import { aiSdk } from '../../../models/ai-sdk';
import { hasDoubt } from '../../../models/gate/doubt-notes';
import { decideCall } from '../../../models/gate/gate';
import type { Terms } from '../../../models/gate/types';
import type { Answer } from '../../../models/loop/conversation-options';
import { hashSettings } from '../../../models/loop/request-settings';
import { classifyRules, listOwnRules } from '../../../models/tools/plan-call';
import type { AiTool, ToolRights } from '../../../models/tools/tool-types';
import { load } from '../../../storage/stored-values';
import type { BegunTool } from '../../../storage/transcript/entries';
import { withoutMarks } from '../../../util/untrusted';
import { readContent, toCallAnswer } from './call-answer';
import { readJsonSchema } from './check-answer';
import type { CheckedCall } from './check-call';
import { hasSameResult } from './compare-result';
import type { LocalConversation } from './local-conversation';
import { RecordedClock } from './recorded-clock';
import type { CallAnswer } from './types';

export interface AnsweredRequest {
  readonly checked: CheckedCall;
  readonly conversation: LocalConversation;
  readonly request: LanguageModelV3CallOptions;
  readonly answer: CallAnswer;
}

/** A tool call of the recorded answer. */
interface RecordedUse {
  readonly sent: unknown;
  /** Absent if the tool did not begin, or is a delegate. */
  readonly use: BegunTool | undefined;
  readonly at: number;
  readonly wasRefused: boolean;
  /** The result that the model has read. */
  readonly shown: unknown;
}

type Parsed = { readonly value: unknown } | undefined;

/** In bytes. A truncated result also has a note. */
const NOTE_LENGTH = 256;
/** In ms. An answer is parsed after its record is written. */
const PARSE_DELAY = 30_000;

/** Returns one sentence per change. Runs the schemas of the called tools and of the output. */
export async function findUntried(answered: AnsweredRequest): Promise<string[]> {
  const { checked, conversation, answer } = answered;
  if (checked.change.baseline) return [];
  const found = [conversation.changedOpening, await checkOutput(answered)];
  for (const name of new Set(answer.toolCalls.map((call) => call.name))) {
    const tool = conversation.settings.tools?.[name] ?? conversation.delegation?.tools[name];
    if (tool === undefined) continue;
    const uses = await readUses(checked, name);
    found.push(checkJsonSchema(answered, name), await checkInputs(answered, name, tool, uses));
    for (const use of uses) found.push(await checkRights(answered, name, tool, use));
  }
  return [...new Set(found.filter((change) => change !== undefined))];
}

async function readUses({ step, call }: CheckedCall, name: string): Promise<RecordedUse[]> {
  const calls = readContent(call.record.result).filter((part) => part.type === 'tool-call');
  const { toolCalls } = toCallAnswer(call.entry.name, call.record);
  const results = await step.readToolResults(call);
  return calls.flatMap(({ toolName, toolCallId }, index) => {
    if (toolName !== name) return [];
    const place = `${call.entry.place}/${index}`;
    const entry = step.journal.entryAt(place);
    const isRepaired = step.journal.entryAt(`${place}/repair`) !== undefined;
    // Some servers give several calls one id.
    const alike = results.filter((result) => result.toolCallId === toolCallId);
    const shown = valueAt(alike.length > 1 ? results[index] : alike[0], ['output', 'value']);
    const isInvalid =
      entry === undefined && typeof shown === 'string' && shown.includes('Invalid input for tool');
    return {
      sent: toolCalls[index]?.input,
      use: isRepaired ? undefined : entry?.use,
      at: entry?.at ?? call.entry.at ?? step.startedAt,
      wasRefused: isRepaired || isInvalid,
      shown,
    };
  });
}

function checkJsonSchema(
  { checked: { step, call }, request }: AnsweredRequest,
  name: string,
): string | undefined {
  if (call.entry.settings?.hash === hashSettings(request)) return undefined;
  const [today, before] = [request, step.findSettings(call.entry)].map((settings) =>
    valueAt(
      settings?.tools?.find((tool) => tool.name === name),
      ['inputSchema'],
    ),
  );
  if (!isRecord(today) || canonicalJson(today) === canonicalJson(before) || readJsonSchema(today))
    return undefined;
  const state = before === undefined ? 'is not in the record' : 'has changed';
  return `The schema of ${name} ${state}, and has a keyword that a rehearsal cannot check, such as \`if\` or \`not\``;
}

/** A JSON schema shows neither refinements nor transforms, so this runs the tool's own schema. */
async function checkInputs(
  { checked: { step, call }, answer }: AnsweredRequest,
  name: string,
  tool: AiTool,
  uses: readonly RecordedUse[],
): Promise<string | undefined> {
  const schema = aiSdk().asSchema(tool.inputSchema);
  const parse = (value: unknown, clock: RecordedClock): Promise<Parsed> =>
    clock
      .run(async () => (await schema.validate?.(deepCopy(value))) ?? { success: true, value })
      .then(
        (result) => (result.success ? { value: result.value } : undefined),
        () => undefined,
      );
  const inputs = answer.toolCalls.filter((one) => one.name === name).map(({ input }) => input);
  const clock = new RecordedClock([uses[0]?.at ?? call.entry.at ?? step.startedAt]);
  for (const input of uses.some(({ wasRefused }) => wasRefused) ? [] : inputs)
    if ((await parse(input, clock)) === undefined) return `The schema of ${name} refuses the model's input`;
  for (const { sent, use, at, wasRefused } of uses) {
    if (!inputs.some((input) => hasSameFields(input, sent))) continue;
    if (wasRefused && (await parse(sent, clock)))
      return `The schema of ${name} accepts an input that it had refused`;
    if (use === undefined) continue;
    const expected = { value: 'input' in use ? use.input : sent };
    // The model may have followed a new limit, which the recorded input exceeds.
    const isSame = await hasSameResult(expected, at, async (one) => (await parse(sent, one)) ?? expected);
    if (isSame === false) return `The schema of ${name} gives the tool another value for the same input`;
  }
  return undefined;
}

/** Checks only the tools that the team declares, because a new release may change Cadre's own. */
async function checkRights(
  { checked: { local, step, call }, conversation }: AnsweredRequest,
  name: string,
  { needsApproval }: AiTool,
  { use, shown }: RecordedUse,
): Promise<string | undefined> {
  const { definition } = local;
  const declared = 'agent' in definition ? definition.rights : definition.tools;
  const isOfServer = Object.keys(valueAt(definition, ['mcp']) ?? {}).some((one) =>
    name.startsWith(`${one}_`),
  );
  if (use === undefined || !(Object.hasOwn(declared ?? {}, name) || isOfServer)) return undefined;
  const ofTool = conversation.rights(name);
  // A rehearsal runs no function of the rights, so a call keeps their recorded results.
  const rights = ofTool.decideCall ? { ...ofTool, ...use.decided } : ofTool;
  if ((rights.trusted ?? false) !== (use.trusted ?? false)) return `\`trusted\` of ${name} has changed`;
  if (
    typeof shown === 'string' &&
    Buffer.byteLength(withoutMarks(shown)) > (rights.maxResultBytes ?? Infinity) + NOTE_LENGTH
  )
    return `\`maxResultBytes\` of ${name} cuts the recorded result`;
  // This setting is a function of each call.
  if (Reflect.get(conversation.settings, 'toolApproval') !== undefined) return undefined;
  const own = listOwnRules(rights, typeof needsApproval === 'function' ? () => true : needsApproval);
  const { trust } = await step.readConversation(call.entry);
  const hasRead = (use.cause ?? trust.read ?? trust.known) !== undefined || trust.nextFromAgents;
  const terms = decideCall({
    kind: 'tool',
    name,
    rights,
    approval: classifyRules(own),
    hasBegun: false,
    untrusted: hasRead ? { cause: 'recorded text', origin: undefined } : undefined,
    replaced: use.mayRepeat && { hasResult: false },
  }).terms;
  const change = compareQuestions(use, terms, { rights, mayBeAllowed: hasOfferedAlways(step, name) });
  if (change !== undefined) return `The rights of ${name} have changed: it asks ${change} often for approval`;
  const isExclusive = rights.effect !== 'read' || own.length > 0;
  return isExclusive === (use.exclusive ?? false) ? undefined : `\`effect\` of ${name} has changed`;
}

/** Compares only the reasons that follow from a tool's rights. The others follow from earlier calls and answers. */
function compareQuestions(
  recorded: Terms,
  today: Terms,
  { rights, mayBeAllowed }: { readonly rights: ToolRights; readonly mayBeAllowed: boolean },
): 'less' | 'more' | undefined {
  if (recorded.asks === today.asks) return undefined;
  // Only its address makes a read ask after untrusted text.
  const isOfAddress = recorded.cause !== undefined && (recorded.isRead || !recorded.exclusive);
  const isOfRun = (recorded.repeats && !rights.repeatable) || hasDoubt(recorded) || isOfAddress;
  if (!isOfRun && !(mayBeAllowed && recorded.asks === undefined))
    return recorded.asks === 'always' || !today.asks ? 'less' : 'more';
  if (recorded.hasApproval === today.hasApproval) return undefined;
  return recorded.hasApproval ? 'less' : 'more';
}

/** Returns true if a question of the step has offered the answer `always` for the tool. */
function hasOfferedAlways({ journal }: CheckedCall['step'], tool: string): boolean {
  return journal.begun.some(({ name, use }) => name === tool && use?.scope !== undefined);
}

/** Checks the answer that has completed the step. */
async function checkOutput({ checked, conversation, answer }: AnsweredRequest): Promise<string | undefined> {
  const { agent, local, step, call } = checked;
  const { output } = conversation.settings;
  const { state, artifacts } = step.task;
  const [planned, end] = [planStep(state, step.work.step), stepState(state, step.work.step)];
  const recorded = toCallAnswer(call.entry.name, call.record);
  const isFinal = step.calls.at(-1) === call && recorded.toolCalls.length + answer.toolCalls.length === 0;
  if (output === undefined || !isFinal) return undefined;
  const at = call.entry.at ?? step.startedAt;
  const parse = (text: string, clock: RecordedClock): Promise<Parsed> =>
    clock.run(async () => {
      const reading = await conversation.read({ finishReason: 'stop' } as Answer, text, output);
      return 'value' in reading ? reading : undefined;
    });
  const isOwn =
    end.kind === 'completed' &&
    end.skipped === undefined &&
    planned &&
    agentOf(state, planned) === agent.name;
  const clock = new RecordedClock([at]);
  const isRefused = async ({ text }: CallAnswer): Promise<boolean> =>
    (await parse(text, clock)) === undefined;
  // The step may have failed for this flaw. A ballot has no state to tell.
  if ((await isRefused(answer)) && (isOwn || planned === undefined || !(await isRefused(recorded))))
    return `\`output\` of ${agent.name} refuses the model's answer`;
  if (
    !isOwn ||
    local.space !== undefined ||
    !hasSameFields(parseJson(answer.text, ''), parseJson(recorded.text, ''))
  )
    return undefined;
  const expected = { value: await load(artifacts, end.output) };
  const ended = at + (call.record.ms ?? 0) + PARSE_DELAY;
  const isSame = await hasSameResult(
    expected,
    ended,
    async (one) => (await parse(recorded.text, one)) ?? expected,
  );
  return isSame === false ? `\`output\` of ${agent.name} gives another value for the same answer` : undefined;
}

/** An answer with other fields is reported as a difference. */
function hasSameFields(one: unknown, other: unknown): boolean {
  const list = (value: unknown): string => (isRecord(value) ? Object.keys(value).sort().join() : '');
  return list(one) === list(other);
}
