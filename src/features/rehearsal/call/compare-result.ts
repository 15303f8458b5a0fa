/** Compares code of the team by its behaviour, because another build of the same code has another source text. */
import { canonicalJson } from '../../../core/values/json';
import { asJson } from '../../../models/prompts/prompt-functions';
import type { RecordedClock } from './recorded-clock';
import { runAtRecordedTime } from './recorded-time';

/** Splits a text into words, such as ids, and the text between them. */
const WORD = /([\w-]+)/;

/**
 * Returns true if `work` returns `expected` at the recorded time. Words that differ between two runs,
 * such as a random id, do not count. Returns undefined if two runs differ too much for a comparison.
 */
export async function hasSameResult(
  expected: unknown,
  at: number,
  work: (clock: RecordedClock) => Promise<unknown>,
): Promise<boolean | undefined> {
  const text = toText(expected);
  const run = async (): Promise<string> => toText(await runAtRecordedTime({ at, text }, work, toText));
  const made = await run();
  if (made === text) return true;
  const [recorded, first, second] = [text.split(WORD), made.split(WORD), (await run()).split(WORD)];
  if (first.length !== second.length) return undefined;
  return (
    first.length === recorded.length &&
    first.every((word, index) => word === recorded[index] || word !== second[index])
  );
}

function toText(value: unknown): string {
  return canonicalJson(JSON.parse(JSON.stringify(value ?? null, asJson)));
}
