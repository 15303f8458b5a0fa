import { findLastRecord } from '../../src/storage/records/find-last-record';

async function search(known: number, last: number): Promise<{ found: object; reads: number[] }> {
  const reads: number[] = [];
  const found = await findLastRecord({ number: known, value: `record ${known}` }, (number) => {
    reads.push(number);
    return Promise.resolve(number <= last ? `record ${number}` : undefined);
  });
  return { found, reads };
}

test('the last record is found from any earlier one, and no record is read twice', async () => {
  for (let last = 0; last <= 40; last += 1)
    for (let known = 0; known <= last; known += 1) {
      const { found, reads } = await search(known, last);
      expect(found).toEqual({ number: last, value: `record ${last}` });
      expect(new Set(reads).size).toBe(reads.length);
    }
});

test('it takes one read if the known record is the last, and at most 40 for a million records', async () => {
  expect((await search(7, 7)).reads).toEqual([8]);
  expect((await search(0, 1_000_000)).reads.length).toBeLessThanOrEqual(40);
});

test('with 8 guesses, the last record is found too, and 1,000 records take 6 rounds', async () => {
  for (const last of [0, 1, 2, 3, 10, 100, 510, 511, 512, 1000]) {
    let [rounds, open] = [0, 0];
    const read = async (number: number): Promise<number | undefined> => {
      if (open++ === 0) rounds += 1;
      await Promise.resolve();
      open -= 1;
      return number <= last ? number : undefined;
    };
    expect(await findLastRecord({ number: 0, value: 0 }, read, 8)).toEqual({ number: last, value: last });
    expect(rounds).toBeLessThanOrEqual(6);
  }
});
