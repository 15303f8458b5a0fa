/** The settings of a CadreWorker, from src/workers/queue-workers.ts. */
const TUNED = {
  maxConcurrentActivityTaskExecutions: 100,
  maxEagerActivityReservationsPerWorkflowTask: 10,
  maxHeartbeatThrottleInterval: 500,
  stickyQueueScheduleToStartTimeout: 1000,
  workflowTaskPollerBehavior: { type: 'simple-maximum', maximum: 2 },
};

module.exports = { TUNED };
