/** The AI SDK alone: a loop that stores nothing. */
const { classify } = require('../classify');
const { drive } = require('../driver');
const { mapConcurrently } = require('../work');

drive(() => ({
  versions: `ai ${require('ai/package.json').version}`,
  lists: { loop: ({ model, rows, atOnce }) => mapConcurrently(rows, atOnce, (row) => classify(model, row)) },
}));
