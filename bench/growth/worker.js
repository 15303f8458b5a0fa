// A worker of a cadre with the given number of agents.
const { CadreWorker, FileArtifactStore, artifactsFolder } = require('../../dist/workers');
const { serve } = require('../peers/serve');
const { createTeam } = require('./team');

const artifacts = new FileArtifactStore(artifactsFolder());
void serve(({ connection, agents }) => CadreWorker.create({ ...createTeam(agents), connection, artifacts }));
