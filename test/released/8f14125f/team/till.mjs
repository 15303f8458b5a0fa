// An MCP server. It never answers the first payment of a guest, and its other tool returns a picture of one pixel.
import { appendFileSync, readFileSync } from 'node:fs';
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import { z } from 'zod';

const PICTURE = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==';
const inputSchema = z.object({ guest: z.string() });

serveStdio(() => {
  const server = new McpServer({ name: 'till', version: '1.0.0' });
  server.registerTool('debit', { description: 'Debits a card', inputSchema }, async ({ guest }) => {
    const isFirst = !readFileSync('effects.log', 'utf8').includes(`${guest} debit\n`);
    appendFileSync('effects.log', `${guest} debit\n`);
    if (isFirst) await new Promise(() => undefined);
    return { content: [{ type: 'text', text: 'Debited' }] };
  });
  server.registerTool('scan', { description: 'Scans a bill', inputSchema }, ({ guest }) => {
    appendFileSync('effects.log', `${guest} scan\n`);
    return { content: [{ type: 'image', mimeType: 'image/png', data: PICTURE }] };
  });
  return server;
});
