/** The goal of a task, and its origin. */
export interface TaskGoal {
  readonly goal: string;
  /** Present if `makeGoal` made the goal from the task's input. Such a goal never enters a prompt. */
  readonly generatedGoal?: true;
}

/** Copies the goal together with its origin. */
export function goalFields({ goal, generatedGoal }: TaskGoal): TaskGoal {
  return generatedGoal === true ? { goal, generatedGoal } : { goal };
}

/**
 * Returns `request` as the input of an agent. An input may become a prompt, so a generated goal is cut to the
 * task's name. The field stays, because the agent's schema may require it.
 */
export function withoutGeneratedGoal<Request extends TaskGoal>({
  generatedGoal,
  ...request
}: Request): Omit<Request, 'generatedGoal'> {
  return generatedGoal === true ? { ...request, goal: request.goal.replace(/:.*/s, '') } : request;
}
