const { defineTeam } = require('cadre');
const { lambdaWorker } = require('cadre/lambda');
const { echo, oneStep } = require('../echo');

const { IDLE } = process.env;
exports.handler = lambdaWorker(
  defineTeam({ agents: [echo], tasks: [oneStep] }),
  IDLE === undefined ? {} : { idle: Number(IDLE) },
);
