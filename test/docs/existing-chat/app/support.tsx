'use client';
import { useChat } from '@ai-sdk/react';
import { DefaultChatTransport, lastAssistantMessageIsCompleteWithToolCalls } from 'ai';
import Image from 'next/image';
import { useRef, useState } from 'react';
import type { ShopMessage } from '@/lib/message';
import { MODELS } from '@/lib/models';

interface Props {
  id: string;
  history: ShopMessage[];
  isVisitor: boolean;
}

export function Support({ id, history, isVisitor }: Props) {
  const [files, setFiles] = useState<FileList>();
  const [letter, setLetter] = useState('');
  const picker = useRef<HTMLSelectElement>(null);
  const body = () => ({ model: picker.current?.value });
  const [transport] = useState(() => new DefaultChatTransport<ShopMessage>({ body }));
  const chat = useChat<ShopMessage>({
    id,
    messages: history,
    transport,
    generateId: () => crypto.randomUUID(),
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithToolCalls,
    onToolCall({ toolCall: { toolName, toolCallId } }) {
      if (toolName !== 'locate') return;
      void chat.addToolOutput({ tool: toolName, toolCallId, output: { city: 'Oslo' } });
    },
    onData(part) {
      if (part.type === 'data-letter') setLetter((text) => text + part.data);
    },
  });
  const onStopClick = () => chat.stop();

  function send(form: FormData) {
    void chat.sendMessage({ text: String(form.get('text')), files });
    setFiles(undefined);
  }

  function edit(messageId: string) {
    const text = prompt('New text');
    if (text) void chat.sendMessage({ text, messageId });
  }

  return (
    // The test waits for `data-hydrated` before it types.
    <main id={id} data-status={chat.status} ref={(main) => main?.setAttribute('data-hydrated', '')}>
      {chat.messages.map((message) => (
        <article key={message.id} id={message.id}>
          {message.parts.map((part, index) => (
            <Part key={index} part={part} />
          ))}
          {message.role === 'user' && !isVisitor && <button onClick={() => edit(message.id)}>Edit</button>}
        </article>
      ))}
      <aside>{letter}</aside>
      {chat.error && <p>Error: {chat.error.message}</p>}
      <fieldset hidden={isVisitor}>
        <select ref={picker} aria-label="Model">
          {MODELS.map((model) => (
            <option key={model}>{model}</option>
          ))}
        </select>
        <form action={send}>
          <input name="text" aria-label="Message" required />
          <input
            type="file"
            aria-label="Photo"
            onChange={({ target }) => setFiles(target.files ?? undefined)}
          />
          <button>Send</button>
        </form>
        <button onClick={onStopClick}>Stop</button>
      </fieldset>
    </main>
  );
}

function Part({ part }: { part: ShopMessage['parts'][number] }) {
  if (part.type === 'text') return <p>{part.text}</p>;
  if (part.type === 'file') return <Image src={part.url} alt="" width={40} height={40} loading="eager" />;
  if (part.type === 'data-order') return <p>Item: {part.data?.item}</p>;
  if (part.type === 'tool-findOrder') return <p>Order: {part.output?.id}</p>;
  if (part.type === 'tool-locate') return <p>City: {part.output?.city}</p>;
  return null;
}
