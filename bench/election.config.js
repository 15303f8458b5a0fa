// Configuration for `bench/election.js`: one agent that returns its input. CADRE_BENCH_LEASE is the leader's
// lease.
const { defineTeam } = require('../dist');
const { echo } = require('./echo');

module.exports = defineTeam({
  cadre: 'election-bench',
  agents: [echo],
  leadership: 'elected',
  lease: process.env.CADRE_BENCH_LEASE,
});
