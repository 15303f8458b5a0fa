/** The model, instructions and tools of the agent in a chat. */
import type { JSX } from 'preact';
import { countOf } from '../../../../core/text/count-of';
import type { AgentSetup } from '../../chat-api';
import { LongText } from '../parts/long-text';

/** Longer instructions need a click. */
const OPEN_LENGTH = 300;

export function AgentFacts({ setup }: { readonly setup: AgentSetup | undefined }): JSX.Element {
  if (setup === undefined)
    return <p class="hint">This agent is written in code. Each task shows its calls.</p>;
  const { models, instructions, isPrepared, tools, servers } = setup;
  const [model = 'Chosen when the agent runs', ...fallbacks] = models;
  return (
    <>
      <dl class="agent-facts">
        <dt>Model</dt>
        <dd>
          {model}
          {fallbacks.length > 0 && `, with fallback to ${fallbacks.join(', ')}`}
        </dd>
        <dt>Instructions</dt>
        <dd>
          <Instructions text={instructions} />
        </dd>
        <dt>Tools</dt>
        <dd>
          {tools.length + servers.length === 0 && 'None declared'}
          {tools.map(({ name, description }) => (
            <details key={name}>
              <summary>
                <code>{name}</code>
              </summary>
              {description || 'No description'}
            </details>
          ))}
          {servers.length > 0 && `Tools from MCP servers: ${servers.join(', ')}`}
        </dd>
      </dl>
      {isPrepared && <p class="hint">The agent's code can change these settings for each turn.</p>}
    </>
  );
}

function Instructions({ text }: { readonly text: string | null }): JSX.Element {
  if (text === null) return <>A function returns them. The task of an answer shows the text.</>;
  if (text.length <= OPEN_LENGTH) return <LongText text={text || 'None'} />;
  return (
    <details>
      <summary>{countOf(text.length, 'character')}</summary>
      <LongText text={text} />
    </details>
  );
}
