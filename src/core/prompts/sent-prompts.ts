/**
 * Stores the prompts of a step's calls without repeating messages. The entry that begins a call has the messages
 * that no earlier entry has, and refers to earlier entries for the others.
 *
 * 1. An entry refers only to entries that were durable before it, so a crash leaves no reference dangling.
 * 2. Calls that begin at the same time do not know each other's entries, and may each store the same message.
 */
import type { PromptMessage } from './prompt-message';

/** Consecutive messages in the prompt of an earlier call. */
interface Repeated {
  readonly call: string;
  readonly try: number;
  readonly from: number;
  readonly count: number;
}

export type SentPrompt = readonly (PromptMessage | Repeated)[];

/** The fields of a journal's entry that identify its call and hold its prompt. */
export interface PromptEntry {
  readonly call: string;
  readonly try: number;
  /** Absent for tools, and in entries of earlier versions. */
  readonly sent?: SentPrompt;
}

/** Returns the prompt of each entry. Equal messages are one object. */
export function readPrompts(entries: readonly PromptEntry[]): (readonly PromptMessage[] | undefined)[] {
  const prompts = new Map<string, readonly PromptMessage[]>();
  const expand = (part: PromptMessage | Repeated): readonly PromptMessage[] =>
    'role' in part ? [part] : (prompts.get(idOf(part))?.slice(part.from, part.from + part.count) ?? []);
  return entries.map((entry) => {
    const prompt = entry.sent?.flatMap(expand);
    if (prompt !== undefined) prompts.set(idOf(entry), prompt);
    return prompt;
  });
}

/** Returns the form in which to store `prompt` after `entries`. */
export function packPrompt(prompt: readonly PromptMessage[], entries: readonly PromptEntry[]): SentPrompt {
  if (!entries.some(({ sent }) => sent !== undefined)) return prompt;
  const prompts = readPrompts(entries);
  // The latest place of each message, because the latest prompt has the longest part of the next one.
  const places = new Map<string, readonly [entry: number, from: number]>();
  for (const [entry, earlier = []] of prompts.entries())
    for (let from = earlier.length - 1; from >= 0; from -= 1)
      places.set(textOf(earlier[from] as PromptMessage), [entry, from]);
  const sent: (PromptMessage | Repeated)[] = [];
  for (let at = 0; at < prompt.length;) {
    const message = prompt[at] as PromptMessage;
    const [index = -1, from = 0] = places.get(textOf(message)) ?? [];
    const [entry, earlier = []] = [entries[index], prompts[index]];
    let count = 1;
    while (isSame(prompt[at + count], earlier[from + count])) count += 1;
    sent.push(entry === undefined ? message : { call: entry.call, try: entry.try, from, count });
    at += count;
  }
  return sent;
}

function idOf(entry: Pick<PromptEntry, 'call' | 'try'>): string {
  return `${entry.call} ${entry.try}`;
}

function isSame(a: PromptMessage | undefined, b: PromptMessage | undefined): boolean {
  return a !== undefined && b !== undefined && textOf(a) === textOf(b);
}

const texts = new WeakMap<PromptMessage, string>();

function textOf(message: PromptMessage): string {
  let text = texts.get(message);
  if (text === undefined) texts.set(message, (text = JSON.stringify(message)));
  return text;
}
