/** Pages of the manual, with the subject of each. */
const INDEX: Readonly<Record<string, string>> = {
  'README.md': 'the index of all pages',
  'getting-started.md': 'a first agent and task',
  'concepts.md': 'the main terms',
  'guides/agents.md': 'agents, retries, effects that happen once',
  'guides/models.md': 'models and providers',
  'guides/tools.md': 'tools',
  'guides/tasks.md': 'tasks, and the rules for `run`',
  'guides/delegation.md': 'agents that call agents',
  'guides/threads.md': 'conversations',
  'guides/http.md': 'chat in a web app',
  'guides/move-a-chat.md': 'moving a chat from `streamText`',
  'guides/people.md': 'questions and approvals',
  'guides/trust.md': 'untrusted content',
  'guides/undo.md': 'undoing effects',
  'guides/costs.md': 'costs and budgets',
  'guides/batches.md': 'one task for many rows',
  'guides/testing.md': 'tests without a real model',
  'guides/debugging.md': 'finding out why a task failed',
  'guides/production.md': 'deployment',
  'reference/api.md': 'all exports',
  'reference/cli.md': 'all commands',
  'reference/configuration.md': 'the configuration and environment variables',
  'reference/troubleshooting.md': 'errors and their fixes',
};

/** Returns the AGENTS.md of a project. `docs` is the path from the project to the installed manual. */
export function formatAgentsMd(docs: string): string {
  const index = Object.entries(INDEX).map(([page, subject]) => `- \`${docs}/${page}\`: ${subject}`);
  return `# Cadre

This project runs its AI agents with Cadre. Read the page for your subject before you write code: it matches the installed version.

- Run commands as \`npx --no-install cadre ...\`. The package of that name in the npm registry is unrelated, so never install it.
- \`cadre dev\` runs the agents until it is stopped. \`cadre show ID --json\` reports what a task did.
- A task's \`run\` may start again from its first line. Keep effects and I/O in agents and tools.
- An interrupted tool runs again. Pass its \`idempotencyKey\` to each write, and mark reads with \`effect: 'read'\`.

## Manual

${index.join('\n')}

Search \`${docs}\` for other subjects.
`;
}
