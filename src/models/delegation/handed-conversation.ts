/** Stores a conversation for a handoff, and reads it in the step that takes it over. */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { Exchange, HistoryBlock } from '../../core/thread/records';
import type { Stored } from '../../core/values/stored';
import { type StoredFile, filesIn } from '../../core/values/stored-file';
import { load, store } from '../../storage/stored-values';
import { listEarlierExchanges } from '../../storage/thread/earlier-turns';
import { readExchanges, writeBlock } from '../../storage/thread/history-blocks';
import { quoteExchanges } from '../../storage/transcript/as-text';
import { keepQuotable, replaceQuote } from '../../storage/transcript/quotes';
import { withFiles } from '../../storage/transcript/view';
import { storeHistory } from '../gate/handed-history';
import { FileContents, storedFilesOf } from '../prompts/file-parts';
import type { Conversing } from '../loop/transcript';
import { toMessages } from '../prompts/prompt';

/** The text for the next agent, which may be code, and its sources. Stored data, so only add fields. */
type HandedConversation = Stored<string> & {
  readonly files?: readonly StoredFile[];
  /** Absent in handoffs of 0.5.0 and earlier. */
  readonly block?: HistoryBlock;
};

/** See `storage/transcript/quotes.ts`. */
export interface Quote {
  readonly text: string;
  readonly exchanges: readonly Exchange[];
}

type Context = Pick<AgentContext, 'conversation' | 'artifacts'>;

export async function storeForHandoff(conversation: Conversing<unknown>): Promise<HandedConversation> {
  const { context, transcript, turn, remembered, tools } = conversation;
  const exchanges = (await listExchanges(conversation)).map(keepQuotable);
  const namesUser = turn !== undefined || remembered?.isQuoted === false;
  const [text, block, history] = await Promise.all([
    store(context.artifacts, quoteExchanges(exchanges, namesUser), 0),
    writeBlock(context.artifacts, undefined, exchanges),
    tools.history && storeHistory(context, tools.history.listForHandoff()),
  ]);
  const files = storedFilesOf(await transcript.readView());
  return { ...text, block, ...history, ...(files.length > 0 && { files }) };
}

async function listExchanges({ context, transcript, tools }: Conversing<unknown>): Promise<Exchange[]> {
  const { earlierTurns, exchanges, ownMessages } = transcript;
  const { agent } = tools;
  const handed = await readHanded(context);
  const added = handed && replaceQuote(ownMessages, `${handed.text}\n\n`, '');
  if (handed && added) return [...handed.exchanges, [{ agent, messages: added }]];
  const earlier = earlierTurns ? listEarlierExchanges(earlierTurns, exchanges) : [];
  return [...earlier, [{ agent, messages: ownMessages }]];
}

/** Returns undefined unless the step has got a conversation with its messages. Throws ArtifactMissing. */
export async function readHanded({ conversation, artifacts }: Context): Promise<Quote | undefined> {
  const handed: HandedConversation | undefined = conversation;
  if (handed?.block === undefined) return undefined;
  const [text, exchanges] = await Promise.all([
    load<string>(artifacts, handed),
    readExchanges(artifacts, { blocks: [handed.block] }),
  ]);
  return { text, exchanges };
}

/** Adds the handed files to the first message of `prompt`, unless the prompt has them. Throws ArtifactMissing. */
export async function withHandedFiles(
  prompt: string | ModelMessage[],
  { conversation, artifacts }: Context,
): Promise<string | ModelMessage[]> {
  const files = filesIn(conversation);
  if (files.length === 0) return prompt;
  const contents = new FileContents(artifacts);
  return contents.withContents(withFiles(contents.toReferences(toMessages(prompt)), files));
}
