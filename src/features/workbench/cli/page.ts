/** Opens the page of `cadre ui`, also for `cadre run --ui`. */
import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { type PageServer, type PageServerOptions, servePage } from '../server/serve-page';
import { TeamApi } from '../server/team-api';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { webUiLink } from '../../../cli-kit/links';
import type { Session } from '../../../cli-kit/session';
import { PACKAGE } from '../../../util/package-folders';

/** Serves the page until it is closed. */
export function openPage(
  { client, config, at }: Pick<Session, 'client' | 'config' | 'at'>,
  { port, proxyPort, url, token = process.env['CADRE_UI_TOKEN'] || undefined }: PageServerOptions = {},
): Promise<PageServer> {
  const { version } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8')) as {
    version: string;
  };
  const api = new TeamApi(client, {
    info: { version, user: userName(), server: { address: at.address, namespace: at.namespace } },
    tasks: config.tasks ?? [],
    agents: () => config.agents,
    members: async () => (await import('./team-members.js')).listMembers(config.agents),
    // Loading the planner takes a moment, and only the form for new tasks needs it.
    checkGoal: async (input) => (await import('../../../assembly/plan-check.js')).checkPlanner(config, input),
    configFile: config.file,
    webUi: (id) => webUiLink(at, id),
  });
  return servePage(api, omitUndefined({ port, proxyPort, url, token }));
}

/** In some containers, the user has no name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return '';
  }
}
