/** Logs that a turn waits for an operator. Its user sees only a running answer, so the developer needs this hint. */
import { valueAt } from '../../core/values/json';
import { readPurpose } from '../../core/task/question-purpose';
import type { AskedQuestion } from '../../core/task/questions';
import type { SentText } from '../../core/thread/records';
import { isTurn } from '../../core/thread/turn-of-task';
import { TurnRecords } from '../../storage/thread/thread-store';
import type { AgentContext } from '../agent-context';
import type { Question } from './ask';
import { hidesContent } from '../telemetry/telemetry';

type Kind = NonNullable<SentText['answers']>[number];
type Source = Pick<AgentContext, 'task' | 'artifacts' | 'log'>;

/** The result of `authorize` with which the user answers each kind of question. */
const ACCESS: Partial<Record<Kind, string>> = {
  approval: '`approver`',
  untrusted: '`approver` and `approvesAfterUntrusted: true`',
  delegate: '`approver` and `approvesDelegates: true`',
};

/** Call it when an attempt ends with a new question. */
export function logQuestion(
  source: Source,
  asked: Pick<Question, 'name' | 'question' | 'about'> & Pick<AskedQuestion, 'purpose'>,
): Promise<void> {
  const { question, about } = asked;
  const purpose = readPurpose(asked);
  if (purpose === 'browserCalls') return logWait(source, 'browser', question);
  if (purpose === 'toolApproval')
    return logWait(source, valueAt(about, ['untrusted']) === undefined ? 'approval' : 'untrusted', question);
  return logWait(source, 'question', hidesContent() ? 'Its agent asks a question.' : question);
}

/** Does nothing outside a turn, or if the sender of its message answers this kind of question. Never rejects. */
export async function logWait({ task, artifacts, log }: Source, kind: Kind, question: string): Promise<void> {
  if (!isTurn(task)) return;
  const sent = await new TurnRecords(artifacts, task).message.read().catch(() => undefined);
  if (sent?.answers?.includes(kind)) return;
  const access = sent?.answers && ACCESS[kind];
  const fix = access ? ` To let the user answer on the page, return ${access} from \`authorize\`.` : '';
  log.warn(`${task} waits for an operator: ${question} Run \`cadre inbox\` to answer.${fix}`);
}
