/** A chat of the developer with one agent. */
import type { JSX } from 'preact';
import { useContext, useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { type ChatAgent, makeChatId, readChatAgent } from '../../chat-api';
import { type PageError, call } from '../data/call';
import { chatPath, go, redirect } from '../data/route';
import { Team } from '../data/team';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { AgentFacts } from './agent-facts';
import { Conversation } from './conversation';
import { EarlierChats } from './earlier-chats';
import { type OpenChat, openChat } from './open-chat';
import { CONTEXT_EXAMPLE, parseContext } from './parse-context';
import { useChatScope } from './use-chat-scope';

const AGENTS_INTERVAL = 3000;
const AGENT_KEY = 'cadre.agent';
const REMOVED =
  'The configuration has no agent with this name. Choose another agent, or add it to `agents` again.';

export function ChatView({ id }: { readonly id: string | undefined }): JSX.Element {
  const team = useContext(Team);
  const { value: agents, error } = usePolled(() => call('chatAgents'), 'agents', AGENTS_INTERVAL);
  const name = id === undefined ? undefined : readChatAgent(id);
  const wanted = id ?? localStorage.getItem(AGENT_KEY);
  const first =
    agents?.find((one) => one.name === wanted) ?? agents?.find((one) => !one.obstacle) ?? agents?.[0];
  // After the paint, the redirect could replace an address to which the person has gone back.
  useLayoutEffect(() => {
    if (name !== undefined) localStorage.setItem(AGENT_KEY, name);
    else if (first !== undefined) redirect(chatPath(makeChatId(first.name)));
  }, [name, first?.name]);
  if (team && agents && id !== undefined && name !== undefined) {
    const agent = agents.find((one) => one.name === name) ?? { name, description: '', obstacle: REMOVED };
    return <Workbench key={id} id={id} agent={agent} agents={agents} team={team.cadre} />;
  }
  if (error !== undefined) return <Failure failure={error} />;
  if (agents?.length !== 0) return <p class="faint">Reading…</p>;
  return (
    <main>
      <h1>Chat</h1>
      <p class="empty">
        The configuration has no agents. Add one to <code>agents</code>, and start the workbench in the folder
        of your project.
      </p>
    </main>
  );
}

function useIsWide(): boolean {
  const [query] = useState(() => matchMedia('(min-width: 52rem)'));
  const [isWide, setIsWide] = useState(query.matches);
  // `useEffect` runs after the paint, and would miss a resize before it.
  useLayoutEffect(() => {
    const update = (): void => setIsWide(query.matches);
    query.addEventListener('change', update);
    return () => query.removeEventListener('change', update);
  }, [query]);
  return isWide;
}

interface WorkbenchProps {
  readonly id: string;
  readonly agent: ChatAgent;
  readonly agents: readonly ChatAgent[];
  /** The browser keeps the context, the tenant and the choice to undo for the chats of this team. */
  readonly team: string;
}

function Workbench({ id, agent, agents, team }: WorkbenchProps): JSX.Element {
  const undoKey = `cadre.undo.${team}`;
  const [open, setOpen] = useState<OpenChat>();
  const [error, setError] = useState<PageError>();
  const [, setChanges] = useState(0);
  const [scope, setScope] = useChatScope(team, id, open?.chat);
  const { context: typed = '', tenant = '' } = scope ?? {};
  const [undo, setUndo] = useState(localStorage.getItem(undoKey) === 'true');
  const isWide = useIsWide();
  useEffect(() => {
    openChat(id, () => setChanges((count) => count + 1)).then(setOpen, setError);
  }, [id]);
  const { context, problem } = parseContext(typed);
  const startChat = (name: string): void => go(chatPath(makeChatId(name)));
  return (
    <main class="workbench">
      <div class="chat-settings">
        <div class="chat-agent">
          <select
            aria-label="Agent"
            value={agent.name}
            onChange={({ currentTarget }) => startChat(currentTarget.value)}
          >
            {[...new Set([...agents, agent])].map(({ name, obstacle }) => (
              <option key={name} value={name}>
                {obstacle === REMOVED ? `${name} (removed)` : name}
              </option>
            ))}
          </select>
          <button type="button" onClick={() => startChat(agent.name)}>
            New chat
          </button>
        </div>
        {agent.obstacle !== REMOVED && (
          <details open={isWide}>
            <summary>Setup</summary>
            <AgentFacts setup={agent.setup} />
          </details>
        )}
        <details open={isWide}>
          <summary>Context and undo</summary>
          <textarea
            class="code"
            aria-label="Context"
            aria-invalid={problem !== undefined}
            rows={3}
            spellcheck={false}
            disabled={scope === undefined}
            placeholder={CONTEXT_EXAMPLE}
            value={typed}
            onInput={({ currentTarget }) => setScope({ context: currentTarget.value, tenant })}
          />
          <span class="hint">
            JSON for the agent's code and tools, in place of the context from your app.
          </span>
          <input
            class="chat-tenant"
            aria-label="Tenant"
            placeholder="Tenant (optional)"
            autocapitalize="off"
            spellcheck={false}
            disabled={scope === undefined}
            value={tenant}
            onInput={({ currentTarget }) => setScope({ context: typed, tenant: currentTarget.value })}
          />
          <span class="hint">The tenant, if your app sets one. For another tenant, start a new chat.</span>
          <label>
            <input
              type="checkbox"
              checked={undo}
              onChange={({ currentTarget: { checked } }) => {
                localStorage.setItem(undoKey, String(checked));
                setUndo(checked);
              }}
            />{' '}
            Undo the turns that an edit or a new answer replaces
          </label>
        </details>
        <details open={isWide}>
          <summary>Earlier chats</summary>
          <EarlierChats
            current={id}
            version={open?.chat.messages.find(({ role }) => role === 'assistant')?.id}
          />
        </details>
      </div>
      {error !== undefined && <Failure failure={error} />}
      {open && scope && (
        <Conversation
          open={open}
          agent={agent}
          settings={{ context, tenant: tenant.trim() || undefined, undo }}
          problem={problem}
        />
      )}
    </main>
  );
}
