/** Reads the actions that Temporal Cloud would bill from the metric `action` of a development server. */

/**
 * The metric also counts these commands. Temporal's list of actions has no upsert of a memo, and exempts the search
 * attribute `TemporalChangeVersion`. Cadre upserts another attribute only if a task needs a person, as no benchmark does.
 */
const UNBILLED = ['command_ModifyWorkflowProperties', 'command_UpsertWorkflowSearchAttributes'];

/** Returns the numbers of billed actions by type. `metrics`: the text of the server's metrics. */
function parseBilledActions(metrics) {
  const counts = {};
  for (const [line, count] of metrics.matchAll(/^action\{.*namespace="default".*\} (\S+)$/gm)) {
    const type = /action_type="([^"]*)"/.exec(line)?.[1];
    if (!UNBILLED.includes(type)) counts[type] = (counts[type] ?? 0) + Number(count);
  }
  return counts;
}

module.exports = { parseBilledActions };
