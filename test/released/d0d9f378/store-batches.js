// Starts the half-done batches of formats 6 and 7.
const { writeFileSync } = require('node:fs');
const { createJiti } = require('jiti');
const { hangs } = require('../storing');

const requireTypeScript = createJiti(__filename);
const { collect } = requireTypeScript('../client-steps.ts');
const { CLI } = requireTypeScript('../site.ts');
const { FILE_BATCH, LIST_BATCH, listGuests } = requireTypeScript('./inputs.ts');

/** Returns the ids of the batches. */
async function storeBatches(site) {
  writeFileSync(site.file('guests.csv'), `guest\n${listGuests('file').join('\n')}\n`);
  const command = site.serve([CLI, ...FILE_BATCH], 'SIGKILL');
  const list = (await site.client.batch(LIST_BATCH)).id;
  await Promise.all([hangs(site, 'file-3-hangs'), hangs(site, 'list-3-hangs')]);
  await command.stop('SIGKILL');
  const workflows = await collect(site.client.temporal.workflow.list());
  const file = workflows.find(
    ({ type, workflowId }) => type === 'cadreBatch' && workflowId !== list,
  ).workflowId;
  return { file, list };
}

module.exports = { storeBatches };
