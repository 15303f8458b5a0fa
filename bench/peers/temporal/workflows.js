// The tasks of the benchmark, written with Temporal's SDK. The timeouts are those of Cadre's default policy.
const { proxyActivities, proxyLocalActivities } = require('@temporalio/workflow');

const { step } = proxyActivities({ startToCloseTimeout: '2 minutes', heartbeatTimeout: '5 seconds' });
const { step: local } = proxyLocalActivities({ startToCloseTimeout: '2 minutes' });

module.exports = {
  one: (input) => step(input),
  three: async (input) => step(await step(await step(input))),
  local: async (input) => local(await local(await local(input))),
};
