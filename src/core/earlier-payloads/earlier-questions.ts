/** Recognises the questions of 0.3.0 and earlier releases, which have no `purpose`. Steps may still be waiting for them. */
import type { AskedQuestion, QuestionPurpose } from '../task/questions';

export function inferPurpose({ name, question }: Pick<AskedQuestion, 'name' | 'question'>): QuestionPurpose {
  if (name.endsWith('.approval') && question.startsWith('May the tool ')) return 'toolApproval';
  const isOfBrowser =
    /^browser-\d+$/.test(name) && question.startsWith('The model waits for the browser to run ');
  return isOfBrowser ? 'browserCalls' : 'other';
}
