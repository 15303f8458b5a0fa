// The same agents as the team `annex`, which runs in a Lambda function and stores its data in a bucket.
const { join } = require('node:path');
const { defineTeam } = require('cadre');
const { lambdaWorker } = require('cadre/lambda');
const { loadConfig } = require('cadre/worker');

const { agents, tasks = [] } = loadConfig(join(__dirname, 'cadre.config.ts'));

exports.handler = lambdaWorker(
  defineTeam({ cadre: 'annex', agents, tasks: tasks.filter(({ name }) => name === 'letter') }),
  {
    idle: '3 seconds',
    grace: 500,
    roles: ['leader', 'workflows', 'agents'],
    serve: ['main'],
    concurrency: 20,
  },
);
