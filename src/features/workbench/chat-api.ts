/** The chats of the page, as its server and the browser know them. */
import type { InboxItem } from '../../client/task/inbox';
import type { FailureInfo } from '../../core/errors/failures';
import type { ChatMessage } from '../thread/http/chat-message';

export type { ChatMessage };

/** Path of the chat handler. */
export const CHAT_ROUTE = '/api/chat';
/** The owner of the page's threads, and the start of their ids. */
export const CHAT_OWNER = 'cadre-ui';

export interface ChatApi {
  /** Handles the requests for {@link CHAT_ROUTE} and the paths below it. */
  handleChat(request: Request): Promise<Response>;
  chatAgents(): Promise<readonly ChatAgent[]>;
  /** The page's own chats, the last active one first. */
  chats(): Promise<readonly ListedChat[]>;
  chatHistory(request: ChatRequest): Promise<ChatHistory>;
  /** The open questions of a chat's turn and of its jobs. */
  chatQuestions(request: ChatRequest): Promise<readonly InboxItem[]>;
  /** The failed undos of a thread's turns that wait for a decision. */
  parkedUndos(request: { readonly key: string }): Promise<readonly InboxItem[]>;
  /** The effects of the chat's recent turns that were stopped or replaced, or have failed. */
  chatEffects(request: ChatRequest): Promise<readonly LeftEffects[]>;
  chatFailure(request: ChatRequest & { readonly turn: string }): Promise<FailureInfo | null>;
}

export interface ChatRequest {
  /** The result of {@link makeChatId}. */
  readonly id: string;
}

export interface ChatAgent {
  readonly name: string;
  readonly description: string;
  /** Present if the agent cannot chat: the reason, and what to do. */
  readonly obstacle?: string;
  /** Present for a model agent. */
  readonly setup?: AgentSetup;
}

/** The settings of a model agent that the chat shows. They include no keys, addresses or provider options. */
export interface AgentSetup {
  /** The name of the model, and those of its fallbacks. */
  readonly models: readonly string[];
  /** Null if a function returns them. */
  readonly instructions: string | null;
  /** True if a function can change the settings for each turn. */
  readonly isPrepared: boolean;
  readonly tools: readonly { readonly name: string; readonly description: string }[];
  /** Names of the MCP servers, which list their tools only when the agent runs. */
  readonly servers: readonly string[];
}

export interface ListedChat extends ChatRequest {
  readonly title: string;
  /** In ms since 1970. */
  readonly activeAt: number;
}

export interface ChatHistory {
  readonly messages: ChatMessage[];
  /** Key of the chat's thread. */
  readonly key: string;
  /** True if there may be earlier messages. */
  readonly more: boolean;
}

export interface LeftEffects {
  readonly turn: string;
  readonly isReplaced: boolean;
  /** The first turn from this one on that is in the conversation. Absent if that turn has not ended. */
  readonly shownAt?: string;
  /** Descriptions of the calls that are not undone. */
  readonly standing: readonly string[];
  /** True while the turn or its undo runs, or waits for a person. */
  readonly isUndoing: boolean;
}

export function makeChatId(agent: string): string {
  const bytes = crypto.getRandomValues(new Uint8Array(6));
  return `${agent}-${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

/** Returns undefined unless `id` is the id of a chat. */
export function readChatAgent(id: string): string | undefined {
  return /^([^/]+)-[0-9a-f]{12}$/.exec(id)?.[1];
}

/** Returns the id of the chat that has this thread. Undefined for the threads of users. */
export function readChatId(thread: string): string | undefined {
  const id = thread.slice(CHAT_OWNER.length + 1);
  return thread === `${CHAT_OWNER}/${id}` && readChatAgent(id) !== undefined ? id : undefined;
}
