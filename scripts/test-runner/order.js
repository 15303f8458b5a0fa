const { default: Sequencer } = require('@jest/test-sequencer');

/**
 * Files to start first, in this order. Without timings of an earlier run, Jest starts small files last, and one
 * core is then idle while a slow one ends.
 */
const SLOW = [
  /(guarantees\/(cells|crashes|stalls)|simulation\/simulation|smoke\/guarantees)\.test\.ts$/,
  /\.long\.test\.ts$/,
];

function rank({ path }) {
  const index = SLOW.findIndex((pattern) => pattern.test(path));
  return index === -1 ? SLOW.length : index;
}

module.exports = class extends Sequencer {
  async sort(tests) {
    return (await super.sort(tests)).toSorted((a, b) => rank(a) - rank(b));
  }
};
