// Type tests. `npm run typecheck` checks this file; it never runs. The example declares `TaskContext.user`.
import { type TaskContext, defineAgent, defineTask, modelAgent } from 'cadre';
import type { CadreClient } from 'cadre/client';
import { z } from 'zod';
import type { support } from '../../../examples/patterns/user-context';

const common = { name: 'any', description: 'For tests', input: z.object({}) };

function check({ context, tenant }: { context: TaskContext; tenant?: string | undefined }): string {
  // @ts-expect-error The context has only the declared fields.
  void context.account;
  return `${tenant} ${context.user.id satisfies string}`;
}

defineAgent({
  ...common,
  output: z.string(),
  act: (_input, { context }) => context.user.id,
  compensate: (_undo, given) => void check(given),
});
// @ts-expect-error The id is not a number.
defineTask({ ...common, run: (_input, { context }) => context.user.id satisfies number });
modelAgent({
  ...common,
  instructions: '',
  tools: { look: { ...common, run: (_input, given) => check(given) } },
});

declare const client: CadreClient;
void client.start<typeof support>(
  'support',
  { text: '' },
  { context: { user: { id: 'ada' } }, tenant: 'acme' },
);
// @ts-expect-error The id must be a string.
void client.start({ goal: 'Help', context: { user: { id: 1 } } });
// @ts-expect-error The user is missing.
void client.batch({ task: 'support', rows: [], context: {} });
