// The team of documents.js. Its planner is a leader agent, so the workers elect a leader.
const { researchTeam } = require('cadre/research');
const { defineTeam } = require('../dist');

module.exports = defineTeam({ agents: researchTeam() });
