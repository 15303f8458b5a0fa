/** The note on replaced and undone calls is text, in which `prepareStep` would not recognise a tool result that it hides. */
import type { AnyAgent } from '../../../activities/define-agent';
import { valueAt } from '../../../core/values/json';
import { readChecked } from '../../../models/checked-agent';
import type { EffectNews } from './effect-news';

/** Leaves the results out if `agent`, or one to which it can hand the conversation, has such a hook. */
export function withoutHiddenResults(
  news: EffectNews,
  agent: string,
  team: ReadonlyMap<string, AnyAgent>,
): EffectNews {
  if (!reachesHook(agent, team)) return news;
  return {
    undone: news.undone.map(removeResult),
    pending: news.pending.map(removeResult),
    standing: news.standing.map(removeResult),
  };
}

function reachesHook(agent: string, team: ReadonlyMap<string, AnyAgent>): boolean {
  const speakers = new Set([agent]);
  for (const name of speakers) {
    const checked = readChecked(team.get(name) ?? {});
    if (checked === undefined) continue;
    const { definition, delegates } = checked;
    const settings: unknown = 'agent' in definition && Reflect.get(definition.agent, 'settings');
    // `prepareCall` may return a `prepareStep`.
    if (valueAt(settings, ['prepareStep']) ?? valueAt(settings, ['prepareCall'])) return true;
    for (const delegate of delegates.values()) if (delegate.isHandoff) speakers.add(delegate.agent.name);
  }
  return false;
}

function removeResult(call: string): string {
  return call.replace(/\) returned .*?(, partly undone)?$/s, ')$1');
}
