// The scenarios of the latest release. `test/released/cassettes/scenarios.js` has the format.
const { RELEASES, listScenarios } = require('../../released/cassettes/scenarios');

/** Each scenario runs once. They take turns with the APIs. */
function chooseModels(scenarios) {
  const groups = new Map();
  for (const scenario of scenarios) groups.set(scenario.run, [...(groups.get(scenario.run) ?? []), scenario]);
  return [...groups.values()].map((group, index) => group[index % group.length]);
}

exports.SCENARIOS = chooseModels(listScenarios(RELEASES.at(-1)));
