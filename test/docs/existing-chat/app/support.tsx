'use client';
import { useChat } from '@ai-sdk/react';
import { lastAssistantMessageIsCompleteWithToolCalls } from 'ai';
import { useState } from 'react';
import type { ShopMessage } from '@/lib/message';

export function Support({ id, history }: { id: string; history: ShopMessage[] }) {
  const [files, setFiles] = useState<FileList>();
  const chat = useChat<ShopMessage>({
    id,
    messages: history,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithToolCalls,
    onToolCall({ toolCall: { toolName, toolCallId } }) {
      if (toolName !== 'locate') return;
      void chat.addToolOutput({ tool: toolName, toolCallId, output: { city: 'Oslo' } });
    },
  });
  const stop = () => chat.stop();

  function send(form: FormData) {
    void chat.sendMessage({ text: String(form.get('text')), files });
    setFiles(undefined);
  }

  return (
    // The test waits for `data-hydrated` before it types.
    <main id={id} data-status={chat.status} ref={(main) => main?.setAttribute('data-hydrated', '')}>
      {chat.messages.map((message) => (
        <article key={message.id}>
          {message.parts.map((part, index) => (
            <Part key={index} part={part} />
          ))}
        </article>
      ))}
      {chat.error && <p>Error: {chat.error.message}</p>}
      <form action={send}>
        <input name="text" aria-label="Message" required />
        <input
          type="file"
          aria-label="Photo"
          onChange={({ target }) => setFiles(target.files ?? undefined)}
        />
        <button>Send</button>
      </form>
      <button onClick={stop}>Stop</button>
    </main>
  );
}

function Part({ part }: { part: ShopMessage['parts'][number] }) {
  if (part.type === 'text') return <p>{part.text}</p>;
  if (part.type === 'file') return <img src={part.url} alt={part.filename} width={40} />;
  if (part.type === 'data-order') return <p>Item: {part.data.item}</p>;
  if (part.type === 'tool-findOrder') return <p>Order: {part.output?.id}</p>;
  if (part.type === 'tool-locate') return <p>City: {part.output?.city}</p>;
  return null;
}
