import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE } from '../util/package-folders';

/** Matches a link to a whole page of the manual. */
const PAGE_LINK = /\[([^\]]+)\]\((\w[\w/-]*\.md)\)/g;

/** Returns the pages in the manual's index, with the title of each. */
function listPages(): Map<string, string> {
  const index = readFileSync(join(PACKAGE, 'docs', 'README.md'), 'utf8');
  const pages = new Map([['README.md', 'The index, with the usual terms for each subject']]);
  for (const [, title = '', page = ''] of index.matchAll(PAGE_LINK)) {
    if (!pages.has(page)) pages.set(page, title);
  }
  return pages;
}

/** Returns the AGENTS.md of a project. `docs` is the path from the project to the installed manual. */
export function formatAgentsMd(docs: string): string {
  const index = [...listPages()].map(([page, subject]) => `- \`${docs}/${page}\`: ${subject}`);
  return `# Cadre

This project runs its AI agents with Cadre. Read the page for your subject before you write code: it matches the installed version.

- Run commands as \`npx --no-install cadre ...\`. The package of that name in the npm registry is unrelated, so never install it.
- \`cadre dev\` runs the agents until it is stopped. \`cadre show ID --json\` reports what a task did.
- A task's \`run\` may start again from its first line. Keep effects and I/O in agents and tools.
- An interrupted tool runs again. Pass its \`idempotencyKey\` to each write, and mark reads with \`effect: 'read'\`.
- The trust rule: after a model has read untrusted content, a write tool asks a person before it runs. Every tool result is untrusted by default. Set \`trusted: true\` only if no stranger can write it.

## Manual

${index.join('\n')}

Search \`${docs}\` for other subjects.
`;
}
