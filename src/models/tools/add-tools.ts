import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Conversation } from '../loop/conversation-options';
import { type AnyTools, toAiTool } from './model-tools';
import { ADDED_TOOL } from './tool-output';

/**
 * Returns the parts of a conversation with Cadre's own tools. `owner` names the feature that they belong to. Throws
 * ConfigInvalid if a name is taken.
 */
export function addTools<Parts extends Pick<Conversation<unknown>, 'settings' | 'rights'>>(
  parts: Parts,
  tools: AnyTools,
  owner: string,
): Parts {
  const isOwn = (tool: string): boolean => Object.hasOwn(tools, tool);
  // The tools of MCP servers are not known before.
  const taken = Object.keys(parts.settings.tools ?? {}).find(isOwn);
  if (taken !== undefined)
    throw new CadreError('ConfigInvalid', `The tool ${taken} has the name of a tool of ${owner}: rename it`);
  const activeTools = parts.settings.activeTools?.concat(Object.keys(tools));
  const added = Object.entries(tools).map(
    ([name, tool]) => [name, { ...toAiTool(tool), [ADDED_TOOL]: true }] as const,
  );
  return {
    ...parts,
    settings: {
      ...parts.settings,
      ...omitUndefined({ activeTools }),
      tools: { ...parts.settings.tools, ...Object.fromEntries(added) },
    },
    rights: (tool: string) => (isOwn(tool) ? tools[tool] : parts.rights(tool)),
  };
}
