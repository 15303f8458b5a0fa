// An MCP server whose tool returns a picture of one pixel.
import { appendFileSync } from 'node:fs';
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import { z } from 'zod';

const PICTURE = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==';

serveStdio(() => {
  const server = new McpServer({ name: 'camera', version: '1.0.0' });
  const options = { description: 'Photographs a room', inputSchema: z.object({ guest: z.string() }) };
  server.registerTool('photograph', options, ({ guest }) => {
    appendFileSync('effects.log', `${guest} photograph\n`);
    return { content: [{ type: 'image', mimeType: 'image/png', data: PICTURE }] };
  });
  return server;
});
