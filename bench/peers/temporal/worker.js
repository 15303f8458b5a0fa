// A Temporal worker without Cadre: workflows and activities on one task queue.
const { Worker } = require('@temporalio/worker');
const { serve } = require('../serve');

/** The settings of a CadreWorker, from src/workers/cadre-worker.ts. */
const TUNED = {
  maxConcurrentActivityTaskExecutions: 100,
  maxEagerActivityReservationsPerWorkflowTask: 10,
  maxHeartbeatThrottleInterval: 500,
  stickyQueueScheduleToStartTimeout: 1000,
  workflowTaskPollerBehavior: { type: 'simple-maximum', maximum: 2 },
};

void serve(({ connection, codePath, taskQueue, tuned }) =>
  Worker.create({
    connection,
    taskQueue,
    activities: { step: async (input) => input },
    workflowBundle: { codePath },
    ...(tuned ? TUNED : {}),
  }),
);
