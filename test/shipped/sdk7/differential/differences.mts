// Removes the intended differences. See the doc comment of WrappedAgentDefinition.
import type { UIMessage } from 'ai';
import { ORIGIN } from './page.mts';
import { cadreRoute } from './routes.mts';
import { BROWSER_TOOLS } from './setups.mts';

type Fields = Record<string, unknown>;
type Part = Fields & { type: string };

const omit = (value: unknown, ...names: string[]): Fields =>
  Object.fromEntries(Object.entries(value ?? {}).filter(([name]) => !names.includes(name)));

/** The id of a call starts with the name of its tool. */
export const isBrowserCall = (id: string): boolean => BROWSER_TOOLS.includes(id.split('-')[0]);

/** Version 6 has an invalid input in `rawInput`, and version 7 in `input`. */
function moveInvalidInput(call: Fields): Fields {
  return call.state === 'output-error' ? { ...omit(call, 'rawInput'), input: call.input ?? call.rawInput } : call;
}

/** Returns normalized messages as the history should have them. */
export function omitReasons(messages: readonly Fields[]): Fields[] {
  const omitReason = (part: Part) => (part.approval ? { ...part, approval: omit(part.approval, 'reason') } : part);
  return messages.map((message) => ({ ...message, parts: (message.parts as Part[]).map(omitReason) }));
}

/** Separates the transient parts that `onData` has received, because the others may overtake them. */
export function splitData(parts: readonly object[]): Fields {
  return Object.groupBy(parts, (part) => ('transient' in part ? 'transient' : 'kept'));
}

function omitIds(part: Part): Fields {
  if (part.type === 'reasoning') return omit(part, 'id');
  return part.approval ? { ...part, approval: omit(part.approval, 'id') } : part;
}

/** Returns the messages of the SDK's route as Cadre should show them. */
export function normalizeSdk(messages: readonly UIMessage[]): Fields[] {
  function normalize(part: Part): Fields {
    if (part.type === 'text' || part.type === 'reasoning') return omit(omitIds(part), 'providerMetadata');
    if (typeof part.toolCallId !== 'string') return part;
    const call = omit(omitIds(part), 'callProviderMetadata', 'resultProviderMetadata');
    const isOpen = isBrowserCall(part.toolCallId) && part.state === 'input-available';
    return { ...moveInvalidInput(call), providerExecuted: !isOpen };
  }
  return messages.map((message) => ({ ...omit(message, 'id'), metadata: message.metadata ?? {}, parts: message.parts.map(normalize) }));
}

export function normalizeCadre(messages: readonly UIMessage[]): Promise<Fields[]> {
  return Promise.all(
    messages.map(async (message) => ({
      ...omit(message, 'id'),
      metadata: omitOwnMetadata(message.metadata),
      parts: message.role === 'user' ? await Promise.all(message.parts.map(inlineAttachment)) : message.parts.map(omitIds),
    })),
  );
}

/** Replaces a link to the handler with the content that it serves. */
async function inlineAttachment(part: UIMessage['parts'][number]): Promise<Fields> {
  if (part.type !== 'file' || part.url.startsWith('data:')) return part;
  const response = await cadreRoute(new Request(new URL(part.url, ORIGIN)));
  const content = Buffer.from(await response.arrayBuffer()).toString('base64');
  return { ...part, url: `data:${response.headers.get('content-type')};base64,${content}` };
}

/** An answer that has waited, for example for a worker, keeps `waitsFor: null`. Any other value stays a difference. */
function omitOwnMetadata(metadata: unknown): Fields {
  const rest = omit(metadata, 'status', 'undone');
  return rest['waitsFor'] === null ? omit(rest, 'waitsFor') : rest;
}
