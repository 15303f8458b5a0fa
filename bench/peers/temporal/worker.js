// A Temporal worker without Cadre: workflows and activities on one task queue.
const { Worker } = require('@temporalio/worker');
const { serve } = require('../serve');
const { TUNED } = require('./settings');

void serve(({ connection, codePath, taskQueue, tuned }) =>
  Worker.create({
    connection,
    taskQueue,
    activities: { step: async (input) => input },
    workflowBundle: { codePath },
    ...(tuned ? TUNED : {}),
  }),
);
