/** Summarises the older turns of a thread with the agent's model. The calls are recorded, and count in budgets. */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { filesIn } from '../../core/stored-file';
import { jsonBytes } from '../../core/json';
import type { Exchange } from '../../core/thread/records';
import { aiSdk } from '../ai-sdk';
import { isOverflow } from '../context-overflow';
import { type LoopSettings, converse } from '../conversation';
import { transcript } from '../delegation/transcript';
import { ToolRun } from '../tools/tool-run';
import { untrusted } from '../tools/untrusted';

export interface EarlierTurns {
  readonly summary?: string | undefined;
  readonly exchanges: readonly Exchange[];
}

/** Size from which earlier turns are summarised even if the model could read them. About 60,000 tokens. */
export const HISTORY_MAXIMUM_BYTES = 256 * 1024;
/** Bytes of a file that count as one byte of text. */
const FILE_RATIO = 32;
const CHUNK_MINIMUM_LENGTH = 2000;

const INSTRUCTIONS = [
  'Summarise the conversation for the assistant that continues it. Merge the earlier summary into yours.',
  "Keep the user's goals and preferences, names, ids, numbers, decisions and open questions.",
  'Say which actions were carried out, and which failed or were undone. Write at most 500 words.',
].join('\n');

export function sizeOf(exchanges: readonly Exchange[]): number {
  return filesIn(exchanges).reduce((sum, { bytes }) => sum + bytes / FILE_RATIO, jsonBytes(exchanges));
}

/** Keeps the newest turns that fit into a quarter of the size, and replaces the others with a summary. */
export async function summarise(
  { summary = '', exchanges }: EarlierTurns,
  model: LoopSettings['model'],
  context: AgentContext,
): Promise<EarlierTurns & { readonly summary: string }> {
  const size = Math.min(sizeOf(exchanges), HISTORY_MAXIMUM_BYTES);
  let room = size / 4;
  const older = exchanges.findLastIndex((exchange) => (room -= sizeOf([exchange])) < 0) + 1;
  let rest = exchanges
    .slice(0, older)
    .flat()
    .map(({ agent, messages }) => transcript(agent, messages as readonly ModelMessage[], true))
    .join('\n\n');
  let merged = summary;
  for (let length = Math.max(Math.ceil(size), CHUNK_MINIMUM_LENGTH); rest !== ''; ) {
    const chunk = rest.slice(0, length);
    try {
      merged = await merge(merged, chunk, model, context);
      rest = rest.slice(length);
    } catch (error) {
      if (!isOverflow(error) || chunk.length <= CHUNK_MINIMUM_LENGTH) throw error;
      length = Math.ceil(chunk.length / 2);
    }
  }
  context.decide({
    type: 'threadSummarised',
    rationale: `Earlier turns were summarised: ${older} of ${exchanges.length}`,
  });
  return { summary: merged, exchanges: exchanges.slice(older) };
}

function merge(
  summary: string,
  text: string,
  model: LoopSettings['model'],
  context: AgentContext,
): Promise<string> {
  const { ToolLoopAgent } = aiSdk();
  const earlier = summary === '' ? [] : [untrusted('earlier summary', summary)];
  return converse<string>({
    // Without the other members of `calls`, texts from `task.say` wait for the agent's own conversation.
    context: { ...context, calls: { run: (call) => context.calls.run(call) } },
    tools: new ToolRun(context),
    rights: () => ({}),
    loop: (settings) => new ToolLoopAgent(settings),
    settings: { model, instructions: INSTRUCTIONS },
    system: [],
    // A chunk may end in the middle of a surrogate pair, which providers refuse.
    prompt: [...earlier, untrusted('conversation', Buffer.from(text).toString())].join('\n\n'),
    maxSteps: 3,
    stream: false,
    read: (_answer, value) => (value.trim() === '' ? { problem: 'it was empty' } : { value }),
  });
}
