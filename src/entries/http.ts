/** `cadre/http`: serves threads to the AI SDK's `useChat`, and an inbox to the people who decide. */
export type { ChatAuthorize } from '../features/thread/http/authorize';
export type { ChatAccess } from '../features/thread/http/chat-access';
export {
  type ChatHandler,
  type ChatHandlerOptions,
  chatHandler,
} from '../features/thread/http/chat-handler';
export type { ChatMessage, ChatMetadata } from '../features/thread/http/chat-message';
export type { InboxAccess } from '../features/workbench/client/team-inbox';
export { type InboxHandlerOptions, inboxHandler } from '../features/workbench/http/inbox-handler';
