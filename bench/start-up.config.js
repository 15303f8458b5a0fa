// Configuration for `bench/start-up.js`: one task of one short step, so that the start makes up most of the time.
const { defineTeam } = require('../dist');
const { echo, oneStep } = require('./echo');

module.exports = defineTeam({ agents: [echo], tasks: [oneStep] });
