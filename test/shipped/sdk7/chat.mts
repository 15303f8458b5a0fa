// Renders `useChat` of AI SDK 7 against `chatHandler`, approves its tool call, and prints the last message.
import { useChat } from '@ai-sdk/react';
import { DefaultChatTransport, lastAssistantMessageIsCompleteWithApprovalResponses } from 'ai';
import { CadreClient } from 'cadre/client';
import { type ChatMessage, chatHandler } from 'cadre/http';
import { createElement, useEffect } from 'react';
import { create } from 'react-test-renderer';

const handle = chatHandler({
  client: () => CadreClient.connect(),
  authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'mixed', approver: 'ada' }),
});
const transport = new DefaultChatTransport<ChatMessage>({
  api: 'http://localhost/api/chat',
  fetch: (url, options) => handle(new Request(url, options)),
});

function Page(): null {
  const { messages, status, error, sendMessage, addToolApprovalResponse } = useChat<ChatMessage>({
    id: 'chat',
    transport,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
  });
  useEffect(() => void sendMessage({ text: 'Refund my order.' }), [sendMessage]);
  useEffect(() => {
    const last = messages.at(-1);
    if (error !== undefined) throw error;
    if (status !== 'ready' || last === undefined) return;
    for (const part of last.parts)
      if ('approval' in part && part.state === 'approval-requested')
        void addToolApprovalResponse({ id: part.approval.id, approved: true });
    if (last.metadata?.status === 'completed') process.stdout.write(JSON.stringify(last.parts), () => process.exit(0));
  }, [messages, status, error, addToolApprovalResponse]);
  return null;
}

create(createElement(Page));
