/** Tells Cadre's own questions from those of agents and tools. */
import { inferPurpose } from '../earlier-payloads/earlier-questions';
import type { AskedQuestion, QuestionPurpose } from './questions';

type Question = Pick<AskedQuestion, 'name' | 'question' | 'purpose'>;

/** A symbol cannot come from JSON, such as a model's input. It is global, because agents may load another copy of Cadre. */
const PURPOSE = Symbol.for('cadre.questionPurpose');

/** Marks a question for `ask`. */
export function withPurpose<Given extends object>(purpose: QuestionPurpose, question: Given): Given {
  return { ...question, [PURPOSE]: purpose };
}

/** Returns the field to record with a question that `ask` has got. An ordinary question needs none, unless it looks like Cadre's. */
export function makePurposeField(given: Question): Pick<Question, 'purpose'> {
  const purpose = (given as { readonly [PURPOSE]?: QuestionPurpose })[PURPOSE] ?? 'other';
  return purpose === 'other' && inferPurpose(given) === 'other' ? {} : { purpose };
}

export function readPurpose(recorded: Question): QuestionPurpose {
  return recorded.purpose ?? inferPurpose(recorded);
}
