import type { EndEvent, Hooks, QuestionEvent } from 'cadre';

/** Sends the request `name` to the service. The id of the task's user is the cell. */
async function send(name: string, { context, idempotencyKey }: EndEvent | QuestionEvent): Promise<void> {
  const body = JSON.stringify({ cell: context.user.id, name, idempotencyKey });
  const response = await fetch(process.env['SERVICE_URL'] ?? '', { method: 'POST', body });
  if ((await response.text()) !== 'ok') throw new Error(`${name} has failed`);
}

export const hooks: Hooks = {
  onQuestion: (event) => send(`${event.step.split('.').at(-1)} ${event.question.kind} hook`, event),
  onEnd: (event) => send(`${event.outcome.kind} hook`, event),
};
