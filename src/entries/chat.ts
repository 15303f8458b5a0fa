/** The page's side of a chat. It imports no Node.js module, no React and no AI SDK. */
export { chatTransport } from '../features/thread/transport/chat-transport';
export type { ChatJob } from '../features/thread/transport/protocol';
