/** The teams that the benchmark starts: the `variables` of their processes, their `fill` and their `features`. */
const { randomBytes } = require('node:crypto');
const { EXTENDED_FEATURES } = require('./extended-features');
const { FEATURES } = require('./features');
const { fillEncryptedTeam, fillExtendedTeam, fillTeam } = require('./fill');

/** Together they use each interface, and read or write histories, memos, records and live output. */
const ENCRYPTED = ['inbox', 'show a task', 'history of a chat', 'chat turn', 'answer one approval'];

const TEAMS = [
  { name: 'default', variables: {}, fill: fillTeam, features: FEATURES },
  {
    name: 'extended',
    variables: { BENCH_TEAM: 'extended' },
    fill: fillExtendedTeam,
    features: EXTENDED_FEATURES,
  },
  {
    name: 'encrypted',
    variables: { CADRE_ENCRYPTION_KEYS: `bench:${randomBytes(32).toString('base64')}` },
    fill: fillEncryptedTeam,
    features: FEATURES.filter(({ name }) => ENCRYPTED.includes(name)).map((feature) => ({
      ...feature,
      name: `${feature.name}, encrypted`,
    })),
  },
];

module.exports = { TEAMS };
