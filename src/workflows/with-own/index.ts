// Combines the project's workflows with Cadre's. The bundler resolves `cadre-own-workflows` to the project's
// module.
module.exports = require('../../core/team/combine-workflows').combineWorkflows(
  require('../index'),
  require('cadre-own-workflows'),
);
