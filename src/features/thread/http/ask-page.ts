/** Gives a page the approvals that its user answers, and the calls that it runs. */
import type { TaskHandle } from '../../../assembly/task-handle';
import type { UiCall, UiPart } from '../../../core/streams/ui-part';
import { type AnswerView, type AskedEvent, formatApprovalId } from '../../../core/thread/answer-view';
import { listBrowserCalls } from '../../../core/thread/browser-calls';
import type { PageState } from '../transport/protocol';
import { type Approver, mayApprove, readApproval } from './approvals';
import { claimCall, isBrowserWrite, settleBrowserCalls } from './browser-calls';
import type { MessageWriter } from './message-writer';

interface Recipient {
  readonly turn: TaskHandle<unknown>;
  readonly approver: Approver | undefined;
  readonly page: PageState | undefined;
  readonly readOnly: boolean;
  readonly isRead: boolean;
  /** A page that resumes its stream has lost its answer, and may have run a call before. */
  readonly start: 'new' | 'resume' | readonly UiPart[];
}

/** Returns true if the question is open, and now waits for this page. */
export async function askPage(
  recipient: Recipient,
  question: AskedEvent,
  view: AnswerView,
  writer: MessageWriter,
): Promise<boolean> {
  const { turn, approver, readOnly } = recipient;
  if (readOnly) return false;
  if (listBrowserCalls(question).length > 0) return sendBrowserCalls(recipient, question, view, writer);
  const { step, caller = step, toolCallId = step } = question;
  const call = findCall(view, caller, toolCallId);
  if (!approver || !call?.approval || !(await readApproval(turn, question, approver))) return false;
  writer.ask(call, call.approval.id);
  return true;
}

async function sendBrowserCalls(
  { turn, approver, page, isRead, start }: Recipient,
  question: AskedEvent,
  view: AnswerView,
  writer: MessageWriter,
): Promise<boolean> {
  const open = await settleBrowserCalls(turn, question);
  const calls = open.flatMap(({ toolCallId }) => findCall(view, question.step, toolCallId) ?? []);
  const [first] = calls;
  if (first === undefined) return false;
  const approval = view.findApproval(question.step, first);
  const isAlone = listBrowserCalls(question).length === 1;
  if (!isAlone || (approval === undefined && !(await isBrowserWrite(turn, question)))) {
    for (const call of calls) writer.run(call);
    return true;
  }
  if (writer.isRunning(first)) return true;
  const approves = approver !== undefined && (approval === undefined || mayApprove(approver, approval.about));
  const responses: ReadonlyMap<unknown, boolean> = approves ? writer.responses : new Map();
  const expectsCall =
    approval === undefined
      ? start !== 'resume' && writer.isUnsent(first)
      : responses.get(formatApprovalId(approval)) === true;
  const claim = await claimCall(turn, question, {
    id: page?.id,
    isRead,
    expectsCall,
    responses,
  });
  if (claim.kind === 'granted') writer.run(first);
  else if (claim.kind === 'taken' && approves) writer.askAgain(first, claim.approvalId);
  else return false;
  return true;
}

function findCall(view: AnswerView, step: string, toolCallId: string): UiCall | undefined {
  return view.changeCall(step, toolCallId, (call) => call);
}
