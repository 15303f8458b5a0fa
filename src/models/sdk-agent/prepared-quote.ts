/**
 * Applies `prepareStep` to a quoted conversation in which the agent has taken part. In the quote, its answers and tool
 * results are a user's text, which the hook would not recognise. So the hook first gets them as messages, and the
 * quote is rendered from its result.
 */
import type { ModelMessage } from 'ai';
import { isStoredFile } from '../../core/values/stored-file';
import { joinExchanges, listEarlierExchanges, quoteEarlier } from '../../storage/thread/earlier-turns';
import {
  HANDED_OVER,
  listOtherSpeakers,
  listParagraphs,
  quoteExchanges,
} from '../../storage/transcript/as-text';
import { removeAuthors } from '../../storage/transcript/authors';
import type { EarlierTurns } from '../../storage/transcript/entries';
import { replaceQuote } from '../../storage/transcript/quotes';
import { type Quote, readHanded } from '../delegation/handed-conversation';
import { restoreAuthors } from '../loop/changed-authors';
import type { Conversing } from '../loop/transcript';

/** Ends a run before its first call. The next run starts with the changed quote. */
export const QUOTE_CHANGED = new Error('The hook has changed the quoted conversation');

/** Hooks expect a last message of the user, and often treat it differently. */
const LAST_MESSAGE = '[The conversation continues.]';
const LEFT_OUT = '[The earlier messages are left out.]';

type Hook = (messages: ModelMessage[], source: Quote['exchanges']) => Promise<readonly ModelMessage[]>;

/** The messages for one run of the hook. */
interface Piece extends Pick<Quote, 'exchanges'> {
  /** True if they belong to the request that the agent must answer. */
  readonly isOpen?: boolean;
}

interface Reader {
  readonly agent: string;
  readonly namesUser: boolean;
}

export class PreparedQuote {
  /** The earlier calls that the hook has got. A summary changes them. */
  private checked: { readonly earlier: EarlierTurns | undefined } | undefined;
  private change: { readonly from: string; readonly to: string } | undefined;

  constructor(private readonly conversation: Conversing<unknown>) {}

  /** Returns the first messages with the changed quote, or undefined if the hook hides nothing in them. */
  apply(head: readonly ModelMessage[]): ModelMessage[] | undefined {
    return this.change && replaceQuote(head, this.change.from, this.change.to);
  }

  /** Shows each quote to `hook` once. Throws {@link QUOTE_CHANGED} if it hides anything. */
  async check(hook: Hook): Promise<void> {
    const { transcript, tools, turn } = this.conversation;
    const earlier = transcript.earlierTurns;
    if (this.checked !== undefined && this.checked.earlier === earlier) return;
    const quote = await this.readQuote(earlier);
    const pieces = quote && (earlier?.isQuoted ? [quote] : splitHanded(quote));
    const to =
      pieces && (await renderPieces(hook, pieces, { agent: tools.agent, namesUser: turn !== undefined }));
    this.checked = { earlier };
    if (quote === undefined || to === undefined) return;
    this.change = { from: quote.text, to };
    throw QUOTE_CHANGED;
  }

  private async readQuote(earlier: EarlierTurns | undefined): Promise<Quote | undefined> {
    const { transcript, context } = this.conversation;
    if (!earlier?.isQuoted) return readHanded(context);
    const { text } = quoteEarlier(earlier, transcript.exchanges);
    return { text, exchanges: listEarlierExchanges(earlier, transcript.exchanges) };
  }
}

/**
 * Returns the earlier turns, and each agent's part of the current one. A hook that keeps the last messages must not
 * remove the open request, or the work that other agents have done for it.
 */
function splitHanded({ exchanges }: Quote): Piece[] {
  const start = exchanges.findLastIndex((one) => !quoteExchanges([one], false).startsWith(HANDED_OVER));
  const current = exchanges.slice(start).map((one) => ({ exchanges: [one], isOpen: true }));
  return [{ exchanges: exchanges.slice(0, start) }, ...current];
}

/** Returns undefined if the hook hides nothing. */
async function renderPieces(
  hook: Hook,
  pieces: readonly Piece[],
  reader: Reader,
): Promise<string | undefined> {
  const texts: string[] = [];
  let isChanged = false;
  for (const piece of pieces) {
    const text = await renderPiece(hook, piece, reader);
    isChanged ||= text !== undefined;
    texts.push(text ?? quoteExchanges(piece.exchanges, reader.namesUser));
  }
  return isChanged ? texts.filter(Boolean).join('\n\n') : undefined;
}

/** Returns undefined if the hook keeps each paragraph. It adds its own messages again when it gets the whole prompt. */
async function renderPiece(
  hook: Hook,
  { exchanges, isOpen }: Piece,
  reader: Reader,
): Promise<string | undefined> {
  const { agent } = reader;
  const hasTakenPart = exchanges.flat().some((passage) => passage.agent === agent);
  if (!hasTakenPart) return undefined;
  const speakers = { ...reader, others: listOtherSpeakers(agent, exchanges) };
  const messages = joinExchanges(agent, exchanges).map(withoutFiles);
  // The hook may change its messages in place.
  const copy = JSON.parse(JSON.stringify(removeAuthors(messages))) as ModelMessage[];
  const result = await hook([...copy, { role: 'user', content: LAST_MESSAGE }], exchanges);
  const end = result.findLastIndex(({ content }) => JSON.stringify(content).includes(LAST_MESSAGE));
  const changed = result.slice(0, end < 0 ? undefined : end).filter(({ role }) => role !== 'system');
  const shown = restoreAuthors(changed, messages);
  const [request] = messages;
  // The request is a user's text in the whole prompt too, so the hook can still change it there.
  if (isOpen && request?.role === 'user' && shown[0]?.role !== 'user') shown.unshift(request);
  const paragraphs = listParagraphs(shown, speakers);
  const kept = new Set(paragraphs);
  if (listParagraphs(messages, speakers).every((paragraph) => kept.has(paragraph))) return undefined;
  return paragraphs.join('\n\n') || LEFT_OUT;
}

/** The hook gets the files with the whole prompt. */
function withoutFiles(message: ModelMessage): ModelMessage {
  if (message.role !== 'user' || typeof message.content === 'string') return message;
  return { ...message, content: message.content.filter((part) => !isStoredFile(part)) };
}
