// The workflows of `bench/run.js`: the same three activities, called with the class Saga and by hand.
const { proxyActivities, workflowInfo } = require('@temporalio/workflow');
const workflows = require('../dist/workflows');

const STEPS = ['a', 'b', 'c'];

/** Runs three steps of the agent `booking`. Each one receives the output of the previous one. */
async function sagaOfThree(input) {
  const saga = new workflows.Saga();
  let value = input;
  for (const id of STEPS) value = await saga.step(id, { agent: 'booking', input: value });
  return value;
}

/** Calls the same activity with the timeouts of the agents' default policy, but without compensations. */
async function bareOfThree(input) {
  const { booking } = proxyActivities({
    startToCloseTimeout: '2 minutes',
    heartbeatTimeout: '15 seconds',
    retry: { maximumAttempts: 3, initialInterval: '1 second', maximumInterval: '30 seconds' },
  });
  const { workflowId, firstExecutionRunId } = workflowInfo();
  const root = `${workflowId}/${firstExecutionRunId}`;
  let value = input;
  for (const step of STEPS) {
    const envelope = { root, step, kind: 'act', term: 0, version: 1 };
    const request = { goal: '', instruction: '', input: value, outputs: {}, inlineMaximum: 1024 * 1024 };
    ({ value } = (await booking(envelope, request)).output);
  }
  return value;
}

module.exports = { ...workflows, sagaOfThree, bareOfThree };
