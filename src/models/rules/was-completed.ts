import type { EndedCall } from '../../storage/transcript/ended-call';

/** Returns true if one of the `done` calls is equal to `call`, or has corrected its name or its input. */
export function wasCompleted(
  call: EndedCall,
  failed: readonly EndedCall[],
  done: readonly EndedCall[],
): boolean {
  const { name, input, answer } = call;
  const later = done.filter((one) => one.answer > answer);
  // The model has misspelled the name.
  if (name === undefined) return later.some((one) => one.input === input);
  if (!isInvalid(call)) return done.some((one) => one.name === name && one.input === input);
  // The same input can never complete, so each invalid call of the answer needs any later one.
  const ofAnswer = [...failed, ...done].filter((one) => one.name === name && one.answer === answer);
  const alike = ofAnswer.filter(isInvalid);
  // A call that the answer already had, such as a skipped one, is no correction.
  const isNew = (one: EndedCall): boolean =>
    !ofAnswer.some((old) => !isInvalid(old) && old.input === one.input);
  return later.filter((one) => one.name === name && isNew(one)).length >= alike.length;
}

function isInvalid({ outcome }: EndedCall): boolean {
  return outcome.kind === 'invalid';
}
