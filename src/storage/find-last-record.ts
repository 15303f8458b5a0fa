export interface NumberedRecord<Value> {
  readonly number: number;
  readonly value: Value;
}

/**
 * Returns the last of the records that are numbered without gaps, or `known` if none follows it. `read` returns
 * undefined for a missing record. The search doubles its stride and then bisects, so it takes one read if `known` is
 * the last record, and about 40 for a million records.
 */
export async function findLastRecord<Value>(
  known: NumberedRecord<Value>,
  read: (number: number) => Promise<Value | undefined>,
): Promise<NumberedRecord<Value>> {
  let last = known;
  let missing = Infinity;
  for (let stride = 1; last.number + 1 < missing; stride *= 2) {
    const number = Math.min(last.number + stride, Math.floor((last.number + missing) / 2));
    const value = await read(number);
    if (value === undefined) missing = number;
    else last = { number, value };
  }
  return last;
}
