/** Continues a turn with the approval or the outputs that a page has added to its answer. */
import { isRecord } from '../../../core/values/json';
import { type UiPart, isText } from '../../../core/streams/ui-part';
import type { WaitReason } from '../../../core/thread/wait-reason';
import { OUTDATED, type Reader, streamAnswer } from './answer-stream';
import { answerApproval } from './approvals';
import { answerBrowserCalls } from './browser-calls';
import type { ChunkSource } from './event-stream';
import { toOriginalId } from './message-writer';
import { Refusal } from './refusal';

type Fields = Readonly<Record<string, unknown>>;

export interface Continuation {
  readonly type: 'continuation';
  /** Id of the assistant's message, which is the id of its turn. */
  readonly turn: string;
  readonly parts: readonly Fields[];
  readonly approval: { readonly id: string; readonly approved: boolean; readonly reason: string } | undefined;
}

/** The transport of `cadre/chat` asks for the rest of an answer whose response has ended early. */
export interface Reconnect extends Pick<Continuation, 'turn' | 'parts'> {
  readonly type: 'reconnect';
  readonly shownWait: WaitReason | null;
}

const REASON_MAXIMUM_LENGTH = 500;

/** Throws Refusal. */
export function readContinuation(turn: string, parts: readonly Fields[]): Continuation {
  // Earlier responses were sent before, because a turn shows one approval at a time.
  const response = parts.findLast(({ state }) => state === 'approval-responded')?.['approval'];
  if (
    response === undefined &&
    parts.some(({ state }) => state === 'output-available' || state === 'output-error')
  )
    return { type: 'continuation', turn, parts, approval: undefined };
  return { type: 'continuation', turn, parts, approval: readApprovalResponse(response) };
}

/** Throws Refusal. */
export function readApprovalResponse(response: unknown): NonNullable<Continuation['approval']> {
  const { id, approved, reason: given } = isRecord(response) ? response : {};
  if (typeof approved !== 'boolean')
    throw new Refusal(
      400,
      'Expected the last message to be from the user, or to have an approval response or the output of a tool.',
    );
  const reason = given ?? '';
  if (typeof reason !== 'string' || reason.length > REASON_MAXIMUM_LENGTH)
    throw new Refusal(
      400,
      `Expected \`reason\` to be a string of up to ${REASON_MAXIMUM_LENGTH} characters.`,
    );
  if (typeof id !== 'string' || id === '')
    throw new Refusal(400, "Expected the approval's `id` to be a string.");
  return { id, approved, reason };
}

export async function continueAnswer(
  reader: Reader,
  { turn: id, parts, approval }: Continuation,
): Promise<ChunkSource> {
  const { thread, approver } = reader;
  if (approval && approver === undefined) throw new Refusal(403, 'You cannot approve tool calls.');
  // The browser names the turn, so only this thread's turns are candidates.
  const turn = (await thread.openTurns()).find((open) => open.id === id);
  if (turn === undefined) return () => [OUTDATED];
  // If another tab or person has answered first, the stream shows the result of that answer.
  await answerBrowserCalls(turn, parts.map(withOriginalId), approver?.name);
  if (approval && approver) {
    const [hash = '', ...step] = approval.id.split(':');
    await answerApproval(turn, { hash, step: step.join(':') }, approver, approval);
  }
  // The page has forgotten which texts were open.
  const start = parts
    .filter(isUiPart)
    .map((part): UiPart => (isText(part) ? { ...part, state: 'done' } : part));
  return (signal) => streamAnswer({ ...reader, turn, start }, signal);
}

export async function reconnect(
  reader: Reader,
  { turn: id, parts, shownWait }: Reconnect,
): Promise<ChunkSource> {
  const turn = await reader.thread.findTurn(id);
  if (turn === undefined) return () => [OUTDATED];
  return (signal) => streamAnswer({ ...reader, turn, start: parts.filter(isUiPart), shownWait }, signal);
}

export function withOriginalId(part: Fields): Fields {
  const { toolCallId: id } = part;
  return typeof id === 'string' ? { ...part, toolCallId: toOriginalId(id) } : part;
}

/** The parts of the page decide only which chunks that page gets, so this check is shallow. */
function isUiPart(part: Fields): part is UiPart {
  const { type, state, toolCallId } = part;
  const isValidCall = typeof state === 'string' && typeof toolCallId === 'string';
  return typeof type === 'string' && (isValidCall || !/^tool-|^dynamic-tool$/.test(type));
}
