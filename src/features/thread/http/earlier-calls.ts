/** Reads the call ids of a thread's earlier answers. `addToolOutput` changes the first message that has its id. */
import { createHash } from 'node:crypto';
import { isCall } from '../../../core/streams/ui-part';
import type { Thread } from '../client/thread';
import { listParts } from './answer-message';
import type { EarlierCalls } from './message-writer';

/** The default length of a page's history. */
const MESSAGES_MAXIMUM = 100;

export async function readEarlierCalls(thread: Thread, turn: string): Promise<EarlierCalls> {
  const { messages } = await thread.open(MESSAGES_MAXIMUM);
  const answers = messages.filter((message) => message.role === 'assistant' && message.turn !== turn);
  const calls = (await thread.withShownParts(answers)).flatMap((answer) => listParts(answer).filter(isCall));
  return {
    ids: new Set(calls.map(({ toolCallId }) => toolCallId)),
    turnNumber: createHash('sha256').update(turn).digest().readUInt32BE(),
  };
}
