/**
 * Decides which addresses a model has only read, and which it has written. An address that a model has written may
 * carry data, so `fetchTool` asks before it requests one after untrusted text.
 *
 * 1. The first text in the prompt that has an address decides. So a tool's echo does not make an address known,
 *    even if the tool has changed it (`echoed-addresses.ts`).
 * 2. Instructions, a user's messages and the results of tools and of agents in code make an address known.
 * 3. An input that a model may have written does not. Its caller names the addresses in it that it knew.
 */
import type { LanguageModelV3Message, LanguageModelV3ToolResultPart } from '@ai-sdk/provider';
import { readBuiltIn } from '../../activities/definition/built-in-mark';
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import { ADDRESSES_MAXIMUM, listUntrustedSteps } from '../../core/task/author';
import { valueAt } from '../../core/values/json';
import { findAddresses, hashAddress, normalizeAddress } from '../../util/web-addresses';
import { withoutMarks } from '../../util/untrusted';
import { type Draft, isBuiltFrom, makeDraft, toEchoKey } from './echoed-addresses';
import type { ToolRun } from './tool-run';
import type { ToolRights } from './tool-types';

/** A part of the prompt. `isSource`: true if no model has chosen its addresses. */
interface Passage {
  readonly value: unknown;
  readonly isSource: boolean;
  /** Present for the input or the result of a tool that may echo text. A page is no echo, because its host has had the request. */
  readonly role?: 'input' | 'result';
}

const MARKED = /<untrusted id="(\w+)" from="[^"]*">.*?<\/untrusted id="\1">/gs;

/** Returns true for a `fetchTool` without `allow`, unless its rights exempt it. */
export function reachesAnyHost(rights: ToolRights): boolean {
  const { kind, options } = readBuiltIn(rights) ?? {};
  return (
    kind === 'fetchTool' && valueAt(options, ['allow']) === undefined && !rights.allowWritesAfterUntrusted
  );
}

/** Returns true if the call would send an address that a model has written first. An invalid address is never sent. */
export function sendsNewAddress(tools: ToolRun, rights: ToolRights, input: unknown): boolean {
  if (!tools.trust.hasReadUntrusted || !reachesAnyHost(rights)) return false;
  const address = normalizeAddress(String(valueAt(input, ['url'])));
  return address !== undefined && keepKnown(tools, [address]).length === 0;
}

/** Returns the hashes of the known addresses in `request`, for the agent that gets it. The last ones stay if there are many. */
export function hashKnownAddresses(tools: ToolRun, request: unknown): string[] {
  const addresses = [...new Set(findAddresses(request))];
  return addresses.length === 0 ? [] : keepKnown(tools, addresses).slice(-ADDRESSES_MAXIMUM).map(hashAddress);
}

/** Like {@link hashKnownAddresses}, for a handoff. The user's addresses go before those of pages. */
export function hashHandedAddresses(tools: ToolRun, input: unknown): string[] {
  const byRole = (role: string): unknown[] =>
    tools.trust.prompt.filter((one) => one.role === role).flatMap((one) => listPassages(tools, one, true));
  const values = [...byRole('tool'), ...byRole('assistant'), ...byRole('user')];
  return hashKnownAddresses(tools, [values, input]);
}

function keepKnown(tools: ToolRun, addresses: readonly string[]): string[] {
  const vouched = tools.attempt.authors?.addresses ?? [];
  const known = new Set<string>();
  const isKnown = (address: string): boolean => known.has(address) || vouched.includes(hashAddress(address));
  const written = new Set<string>();
  const drafts: Draft[] = [];
  const passages = listAllPassages(tools).map((passage) => ({
    ...passage,
    found: findAddresses(passage.value),
  }));
  // Pages have thousands of links, and only these matter.
  const used = new Set([
    ...addresses,
    ...passages.flatMap(({ role, found }) => (role === 'input' ? found : [])),
  ]);
  for (const { value, isSource, role, found } of passages) {
    if (role === 'input') drafts.push(makeDraft(value, found.filter(isKnown)));
    const isEcho = (address: string): boolean =>
      written.has(toEchoKey(address)) || (role === 'result' && isBuiltFrom(address, drafts));
    for (const address of found) {
      if (!isSource) written.add(toEchoKey(address));
      else if (used.has(address) && !isEcho(address)) known.add(address);
    }
  }
  return addresses.filter(isKnown);
}

function listAllPassages(tools: ToolRun): Passage[] {
  const { context, attempt, trust } = tools;
  const isRequest = attempt.isReadByModel === true || attempt.authors?.isRequest === true;
  const isUntrusted = listUntrustedSteps(context.inputFrom, attempt.authors).length > 0;
  const hasOwnInput = !isRequest && !isUntrusted && context.conversation === undefined;
  const hasOwnGoal = !isRequest && context.generatedGoal !== true && context.caller === undefined;
  return [
    { value: hasOwnGoal ? [context.goal, context.instruction] : [], isSource: true },
    // A function `instructions` may quote the input.
    { value: hasOwnInput ? [] : attempt.input?.recorded, isSource: false },
    ...trust.prompt.flatMap((message) => listPassages(tools, message, hasOwnInput)),
  ];
}

/** `hasOwnInput`: true if the user or the program has written the messages with the role `user`. */
function listPassages(tools: ToolRun, message: LanguageModelV3Message, hasOwnInput: boolean): Passage[] {
  if (message.role === 'system') return splitMarked(message.content, true);
  return message.content.flatMap((part): Passage[] => {
    const mayEcho = 'toolName' in part && readBuiltIn(tools.findRights(part.toolName))?.kind !== 'fetchTool';
    if (part.type === 'tool-result')
      return [{ ...readResult(tools, part), ...(mayEcho && { role: 'result' }) }];
    if (part.type === 'tool-call')
      return [{ value: part.input, isSource: false, ...(mayEcho && { role: 'input' }) }];
    return 'text' in part ? splitMarked(part.text, message.role === 'user' && hasOwnInput) : [];
  });
}

/** Marked text within a message, such as a note of the board or a summary, may be that of a model. */
function splitMarked(text: string, isSource: boolean): Passage[] {
  return [
    { value: text.replace(MARKED, ' '), isSource },
    { value: (text.match(MARKED) ?? []).map(withoutMarks), isSource: false },
  ];
}

function readResult(tools: ToolRun, { toolName, output }: LanguageModelV3ToolResultPart): Passage {
  const given: unknown = 'value' in output ? output.value : undefined;
  const texts = output.type === 'content' ? output.value.map((one) => valueAt(one, ['text'])) : [given];
  const agent = tools.attempt.team?.get(toolName);
  // A task is no member of the team, and may pass on the text of any model.
  const isOfTask = agent === undefined && String(given).includes(` from="agent ${toolName}">`);
  // Other models write to a workspace and a memory too.
  const isOfModel = (agent !== undefined && isModelAgent(agent)) || tools.isDroppedWithAgent(toolName);
  return { value: texts.map(withoutMarks), isSource: !isOfModel && !isOfTask };
}
