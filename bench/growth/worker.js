// A worker of a cadre with the given number of agents.
const { CadreWorker, openArtifacts } = require('../../dist/workers');
const { serve } = require('../peers/serve');
const { createTeam } = require('./team');

const artifacts = openArtifacts();
void serve(({ connection, agents }) => CadreWorker.create({ ...createTeam(agents), connection, artifacts }));
