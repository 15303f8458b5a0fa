const { relative } = require('node:path');
const { default: Sequencer } = require('@jest/test-sequencer');
const { readTimes } = require('./long-times');

/** The assumed time of a long file that has no recorded one. */
const UNKNOWN_SECONDS = 60;
const TIMES = readTimes();

/** Files to start first, in this order. */
const FIRST = [
  // Pinned texts and expectations, which are the most likely to be outdated.
  /\/test\/(api|docs|released)\/.*\.test\.ts$/,
  // Slow files. Without timings of an earlier run, Jest starts small files last, and one core is then idle while a slow one ends.
  /\/(guarantees\/(cells|crashes|stalls)|simulation\/[\w-]+|smoke\/guarantees|replay\/replay|lives\/lives)(\.system)?\.test\.ts$/,
];

/** Long files come last, the cheapest first, so that a run with a time limit finishes most of them. */
function rank({ path, context }) {
  if (path.endsWith('.long.test.ts'))
    return FIRST.length + (TIMES[relative(context.config.rootDir, path)] ?? UNKNOWN_SECONDS);
  const index = FIRST.findIndex((pattern) => pattern.test(path));
  return index === -1 ? FIRST.length : index;
}

module.exports = class extends Sequencer {
  async sort(tests) {
    return (await super.sort(tests)).toSorted((a, b) => rank(a) - rank(b));
  }
};
