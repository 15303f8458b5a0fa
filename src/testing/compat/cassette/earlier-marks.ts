/** Versions up to 0.5.0 marked the failure of a trusted agent with calls as untrusted, and so the inputs of later calls. */
import { removeUntrustedRule } from './earlier-instructions';
import { mapTexts } from './earlier-texts';

const FAILURE =
  /<untrusted id="(\w+)" from="(?:agent|job) [^"]*">\n((?:\w+: )?Step "[^"]+" \([^)]*\) failed: .*?)\n<\/untrusted id="\1">/gs;
const INPUT = /(?<=Input:\n)<untrusted id="(\w+)" from="step [^"]*">\n(.*?)\n<\/untrusted id="\1">/gs;

/** Returns the bodies that may be sent today in place of a recorded one. Empty if it has no such marks. */
export function listBodiesWithoutMarks(body: unknown): unknown[] {
  const unmark = (marked: unknown, marks: RegExp): unknown =>
    mapTexts(marked ?? null, (text) => text.replace(marks, '$2'));
  const withPlainFailures = unmark(body, FAILURE);
  const original = JSON.stringify(body ?? null);
  return [withPlainFailures, unmark(withPlainFailures, INPUT)]
    .filter((one) => JSON.stringify(one) !== original)
    .flatMap((one) => [one, removeUntrustedRule(one)]);
}
