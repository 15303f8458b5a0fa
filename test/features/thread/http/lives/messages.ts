/** Reads the messages of a page. */
import type { ChatMessage } from '../../../../../src/entries/http';

export interface Call {
  readonly type: string;
  readonly state: string;
  readonly toolCallId: string;
  readonly input?: { readonly call?: string };
  readonly output?: unknown;
  readonly approval?: { readonly id: string };
}

/** Returns the first word of a user's message, and the id of an answer. An edit keeps the id, but changes the name. */
export function readName({ id, role, parts }: ChatMessage): string {
  const first = parts.find(({ type }) => type === 'text');
  return role === 'user' && first?.type === 'text' ? first.text.replace(/ .*/, '') : id;
}

export function listCalls(message: ChatMessage | undefined): Call[] {
  return (message?.parts ?? []).filter(({ type }) => type.startsWith('tool-')) as Call[];
}

export function hasEnded(message: ChatMessage | undefined): boolean {
  return /completed|failed|cancelled/.test(message?.metadata?.status ?? '');
}

/** Returns one line with all that a user sees of a message. */
export function formatMessage({ id, role, parts, metadata }: ChatMessage): string {
  const shown = parts.flatMap((part) => {
    if (part.type === 'text') return [part.text];
    if ('data' in part && part.type.endsWith('-activity')) return [JSON.stringify(part.data)];
    if (!('toolCallId' in part)) return [];
    return [`<${part.type} ${part.state}${metadata?.undone?.includes(part.toolCallId) ? ' undone' : ''}>`];
  });
  const marks = [
    metadata?.status,
    metadata?.notice && 'notice',
    metadata?.waitsForOperator && 'operator',
    metadata?.waitsFor && `waits for ${metadata.waitsFor}`,
  ];
  return `${[role, id.slice(-6), ...marks].filter(Boolean).join(' ')}: ${shown.join(' ')}`;
}
