/** The AI SDK's chat state. It is a separate bundle, which only the chat view loads. */
export { AbstractChat } from 'ai';
