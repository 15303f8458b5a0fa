/** `cadre/http`: serves threads to the AI SDK's `useChat`. */
export type { ChatAuthorize } from '../features/thread/http/authorize';
export type { ChatAccess } from '../features/thread/http/chat-access';
export {
  type ChatHandler,
  type ChatHandlerOptions,
  chatHandler,
} from '../features/thread/http/chat-handler';
export type { ChatMessage, ChatMetadata } from '../features/thread/http/chat-message';
