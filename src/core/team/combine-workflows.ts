import { BUILT_IN_WORKFLOWS } from '../naming/names';

type Workflows = Readonly<Record<string, unknown>>;

/**
 * Name of the error that {@link combineWorkflows} throws. The error's class is lost when the error leaves the
 * workflow sandbox.
 */
export const WORKFLOW_NAME_TAKEN = 'WorkflowNameTaken';

/**
 * Returns Cadre's workflows and the project's workflows in one module. The project's module may also export
 * Cadre's workflows. Throws an error named {@link WORKFLOW_NAME_TAKEN} if a workflow of the project has a
 * name that Cadre uses.
 */
export function combineWorkflows(cadres: Workflows, own: Workflows): Workflows {
  const taken = BUILT_IN_WORKFLOWS.filter((name) => !isSame(own[name] ?? cadres[name], cadres[name]));
  if (taken.length > 0) {
    const names = taken.map((name) => `"${name}"`).join(', ');
    const error = new Error(`Cadre already has a workflow named ${names}: rename yours`);
    error.name = WORKFLOW_NAME_TAKEN;
    throw error;
  }
  return { ...cadres, ...own };
}

/**
 * Returns true if both are the same workflow, also if one comes from another copy of Cadre, such as a linked
 * package.
 */
function isSame(one: unknown, other: unknown): boolean {
  return one === other || String(one) === String(other);
}
