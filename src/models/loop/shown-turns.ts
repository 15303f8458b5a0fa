/**
 * Finds the earlier turns in messages that a hook has changed, so that a summary reads only what the model may read.
 *
 * A hook may copy, change, add and drop messages. So both lists are split into *sections*, one per message of the user
 * or per quoted call, and equal sections are matched. If fewer sections remain between two matches, the hook has
 * dropped some, and none of them counts as shown.
 */
import type { ModelMessage } from 'ai';
import type { Exchange } from '../../core/thread/records';
import { joinExchanges } from '../../storage/thread/earlier-turns';
import { NEXT_CALL, asText, listOtherSpeakers, quoteExchanges } from '../../storage/transcript/as-text';
import type { EarlierTurns } from '../../storage/transcript/entries';

export interface ShownTurns {
  /** The older turns as the hook has left them. */
  readonly text: string;
  /** The older turns that `text` lacks. */
  readonly unread: readonly Exchange[];
  /** True if `text` has the start of the conversation, and therefore its earlier summary. */
  readonly hasStart: boolean;
}

interface Comparison {
  readonly earlier: EarlierTurns;
  /** All earlier turns, and the number of the first ones that a summary would replace. */
  readonly exchanges: readonly Exchange[];
  readonly older: number;
  /** The messages of a call before and after the hooks. */
  readonly original: readonly ModelMessage[];
  readonly changed: readonly ModelMessage[];
}

/** Returns undefined if the hooks have left the older turns as they are. */
export function findShownTurns(comparison: Comparison): ShownTurns | undefined {
  const { earlier, exchanges, older, original, changed } = comparison;
  const sections = splitSections(original, comparison);
  const turns = exchanges.slice(0, older);
  const ends = listSectionEnds(earlier, turns);
  const shown = matchSections(sections, splitSections(withoutCutStart(changed, original), comparison)).slice(
    0,
    ends.at(-1) ?? 0,
  );
  if (shown.every((text, index) => text === sections[index])) return undefined;
  const unread = turns.filter((_turn, index) => {
    const end = ends[index] ?? 0;
    // A turn without its own section continues the one before.
    const start = Math.min(ends[index - 1] ?? 0, end - 1);
    return shown.slice(start, end).includes(undefined);
  });
  return { text: shown.filter(Boolean).join('\n\n'), unread, hasStart: shown[0] !== undefined };
}

/** If the hook has dropped the first question, the answer to it must not count as the whole turn. */
function withoutCutStart(
  changed: readonly ModelMessage[],
  original: readonly ModelMessage[],
): readonly ModelMessage[] {
  if (original[0]?.role !== 'user') return changed;
  const start = changed.findIndex(({ role }) => role === 'user');
  return start < 0 ? [] : changed.slice(start);
}

function splitSections(all: readonly ModelMessage[], { earlier, exchanges }: Comparison): string[] {
  const agent = earlier.reader;
  const messages = all.filter(({ role }) => role !== 'system');
  if (earlier.isQuoted) return asText(messages, { agent }).split(NEXT_CALL);
  const speakers = { agent, namesUser: true, others: listOtherSpeakers(agent, exchanges) };
  const starts = [...messages.keys()].filter((at) =>
    startsSection(messages[at]?.role, messages[at - 1]?.role),
  );
  return starts.map((start, index) => asText(messages.slice(start, starts[index + 1]), speakers));
}

function startsSection(role: string | undefined, before: string | undefined): boolean {
  return before === undefined || (role === 'user' && before !== 'user');
}

/** Returns the number of sections up to the end of each turn. */
function listSectionEnds({ reader, isQuoted }: EarlierTurns, turns: readonly Exchange[]): number[] {
  let count = isQuoted ? 1 : 0;
  let before: string | undefined;
  return turns.map((turn) => {
    if (isQuoted) {
      count += quoteExchanges([turn], false).split(NEXT_CALL).length - 1;
      return count;
    }
    for (const { role } of joinExchanges(reader, [turn]).filter((message) => message.role !== 'system')) {
      if (startsSection(role, before)) count += 1;
      before = role;
    }
    return count;
  });
}

/** Returns the changed text of each original section, or undefined if it may have been dropped. */
function matchSections(original: readonly string[], changed: readonly string[]): (string | undefined)[] {
  const shown: (string | undefined)[] = original.map(() => undefined);
  let end = original.length;
  let unmatched: string[] = [];
  const fillFrom = (start: number): void => {
    const count = end - start;
    if (unmatched.length === count) shown.splice(start, count, ...unmatched);
    if (unmatched.length > count && count > 0) {
      // The hook has added messages at unknown places, so the first section gets all the text.
      shown.fill('', start, end);
      shown[start] = unmatched.join('\n\n');
    }
  };
  for (const text of changed.toReversed()) {
    const index = original.findLastIndex((section, at) => at < end && continuesSection(text, section));
    if (index < 0) {
      unmatched.unshift(text);
      continue;
    }
    fillFrom(index + 1);
    shown[index] = text;
    end = index;
    unmatched = [];
  }
  fillFrom(0);
  return shown;
}

/** If the hook has dropped a question, its answer continues the section before. */
function continuesSection(text: string, section: string): boolean {
  return text === section || (section !== '' && text.startsWith(`${section}\n\n`));
}

/** Returns true if the hook chooses the turns itself. A summary would then replace too little, or be dropped too. */
export function keepsOwnWindow({ unread, hasStart }: ShownTurns, older: number): boolean {
  const read = older - unread.length;
  return read < unread.length && (!hasStart || read <= 1);
}
