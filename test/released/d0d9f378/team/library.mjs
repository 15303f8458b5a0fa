// An MCP server. Like many real ones, it repeats the text of a result as structured content.
import { appendFileSync } from 'node:fs';
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import { z } from 'zod';

serveStdio(() => {
  const server = new McpServer({ name: 'library', version: '1.0.0' });
  const options = { description: 'Finds a book for a guest', inputSchema: z.object({ guest: z.string() }) };
  server.registerTool('find', options, ({ guest }) => {
    appendFileSync('effects.log', `${guest} find\n`);
    const text = `The book of ${guest} is on shelf 4.`;
    return { content: [{ type: 'text', text }], structuredContent: { content: text } };
  });
  return server;
});
