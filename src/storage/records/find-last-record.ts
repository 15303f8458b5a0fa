export interface NumberedRecord<Value> {
  readonly number: number;
  readonly value: Value;
}

/**
 * Returns the last of the records that are numbered without gaps, or `known` if none follows it. `read` returns
 * undefined for a missing record. The search doubles its stride and then bisects, so it takes one read if `known` is
 * the last record, and about 40 for a million records. Later rounds make `guesses` reads at once: with 8, a search of
 * 1,000 records takes 6 rounds.
 */
export async function findLastRecord<Value>(
  known: NumberedRecord<Value>,
  read: (number: number) => Promise<Value | undefined>,
  guesses = 1,
): Promise<NumberedRecord<Value>> {
  let last = known;
  let missing = Infinity;
  for (let length = 1; last.number + 1 < missing; length = guesses) {
    const [from, found] = [last.number, last.number - known.number];
    const guess = (index: number): number =>
      missing === Infinity
        ? known.number + (found + 1) * 2 ** (index + 1) - 1
        : from + Math.ceil(((missing - from - 1) * (index + 1)) / (length + 1));
    const numbers = [...new Set(Array.from({ length }, (_, index) => guess(index)))];
    const values = await Promise.all(numbers.map((number) => read(number)));
    for (const [index, number] of numbers.entries()) {
      const value = values[index];
      if (value !== undefined) last = { number, value };
    }
    missing = numbers.find((number) => number > last.number) ?? missing;
  }
  return last;
}
