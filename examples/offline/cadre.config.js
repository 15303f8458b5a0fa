const { defineTeam } = require('cadre');
const { notes } = require('./notes-agent');

module.exports = defineTeam({ cadre: 'offline-demo', agents: [notes] });
