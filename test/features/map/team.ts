// Tasks for the rows of a map. Their effects are in the log of the stage.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineTask, mappedRows, modelAgent, readRows, step } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { book, mail } from '../../activities/run/stage';
import { agent } from '../../support/agents';

export const eachRow = { run: (_item: unknown, _context: RunContext): unknown => undefined };

const common = { description: 'Works on an item', input: z.string() };
/** Runs the function of the current test. */
export const each = defineTask({
  ...common,
  name: 'each',
  run: (item, context) => eachRow.run(item, context),
});
export const booking = defineTask({ ...common, name: 'book', run: (item, { call }) => call(book, item) });
export const planned = defineTask({ ...common, name: 'planned', plan: (item) => step(book, item) });
export const final = defineTask({
  ...common,
  name: 'final',
  plan: (item) => step(mail, item, { kind: 'pivot' }),
});

export const writer = modelAgent({
  name: 'agent',
  description: 'Answers',
  instructions: 'agent',
  model: 'openai/gpt-6-luna',
  input: z.string(),
});
export const writing = defineTask({
  ...common,
  name: 'writing',
  run: (item, { call }) => call(writer, item),
});
export const picky = agent('picky', (item) => {
  if (item === 'bad') throw ApplicationFailure.nonRetryable('not this one', 'Refused');
  return item;
});
export const stubborn = agent('stubborn', (item) => item, {
  compensate: () => Promise.reject(ApplicationFailure.nonRetryable('cannot be undone', 'Refused')),
});
export const whose = agent('whose', (_item, { context, tenant }) => ({ context, tenant }));
/** Returns the pages of a map. */
export const reader = agent('reader', async (input, { artifacts }) => {
  const { rows: given, ...options } = input as { rows: unknown; from?: number; pageSize?: number };
  const pages = [];
  for await (const page of readRows(artifacts, mappedRows().parse(given), options)) pages.push(page);
  return pages;
});

export const team = {
  agents: [writer, picky, stubborn, whose, reader],
  tasks: [each, booking, planned, final, writing],
};

export const numbered = (length: number): string[] => Array.from({ length }, (_, index) => `${index + 1}`);
