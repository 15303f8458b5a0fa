// A worker of the team in `tenfold-team.js`.
const { CadreWorker, openArtifacts } = require('../../dist/workers');
const { serve } = require('../peers/serve');
const { createTenfoldTeam } = require('./tenfold-team');

const artifacts = openArtifacts();
void serve(({ connection }) =>
  CadreWorker.create({ ...createTenfoldTeam(artifacts), connection, artifacts }),
);
