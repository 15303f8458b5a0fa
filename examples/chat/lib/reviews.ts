// A task that takes too long for one answer: a model reads each of 200 reviews.
import { defineAgent, defineTask, mappedRows, modelAgent, readRows } from 'cadre';
import { z } from 'zod';

/** Replaces a database. */
const OPINIONS = ['works well', 'looks great', 'is worth its price', 'broke after a week'];
const listReviews = (item: string): string[] =>
  Array.from(
    { length: 200 },
    (_, index) => `Review ${index + 1}: The ${item} ${OPINIONS[index % OPINIONS.length]}.`,
  );

export const rater = modelAgent({
  name: 'rater',
  description: 'Rates a review',
  instructions: 'Decide whether the review is positive.',
  input: z.string(),
  output: z.object({ isPositive: z.boolean() }),
});

export const counter = defineAgent({
  name: 'counter',
  description: 'Counts the positive reviews',
  input: z.object({ rows: mappedRows<{ isPositive: boolean }>() }),
  output: z.number(),
  async act({ rows }, { artifacts }) {
    let count = 0;
    for await (const page of readRows(artifacts, rows))
      count += page.filter((row) => row.kind === 'completed' && row.output.isPositive).length;
    return count;
  },
});

export const rateReview = defineTask({
  name: 'rate-review',
  description: 'Rates one review',
  input: z.string(),
  run: (review, { call }) => call(rater, review),
});

export const readReviews = defineTask({
  name: 'read-reviews',
  description: 'Reads all reviews of an item, and counts the positive ones',
  input: z.object({ item: z.string() }),
  async run({ item }, { call, map }) {
    const { rows, completed, failed } = await map(rateReview, listReviews(item), { atOnce: 5 });
    return { positive: await call(counter, { rows }), read: completed, failed };
  },
});
