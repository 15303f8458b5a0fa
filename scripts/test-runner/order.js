const { default: Sequencer } = require('@jest/test-sequencer');

/** Files to start first, in this order. */
const FIRST = [
  // Pinned texts and expectations, which are the most likely to be outdated.
  /\/test\/(api|docs|released)\/.*(?<!\.long)\.test\.ts$/,
  // Slow files. Without timings of an earlier run, Jest starts small files last, and one core is then idle while a slow one ends.
  /\/(guarantees\/(cells|crashes|stalls)|simulation\/[\w-]+|smoke\/guarantees|replay\/replay|lives\/lives)\.test\.ts$/,
  /\.long\.test\.ts$/,
];

function rank({ path }) {
  const index = FIRST.findIndex((pattern) => pattern.test(path));
  return index === -1 ? FIRST.length : index;
}

module.exports = class extends Sequencer {
  async sort(tests) {
    return (await super.sort(tests)).toSorted((a, b) => rank(a) - rank(b));
  }
};
