const { default: Sequencer } = require('@jest/test-sequencer');

/** Small files that take minutes. Without timings of an earlier run, Jest would start them last. */
const SLOW = /(guarantees\/cells|simulation\/simulation)\.test\.ts$/;

module.exports = class extends Sequencer {
  async sort(tests) {
    const sorted = await super.sort(tests);
    return sorted.toSorted((a, b) => Number(SLOW.test(b.path)) - Number(SLOW.test(a.path)));
  }
};
