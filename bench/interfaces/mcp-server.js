/** An MCP server over stdin and stdout. */
const { McpServer } = require('@modelcontextprotocol/server');
const { StdioServerTransport } = require('@modelcontextprotocol/server/stdio');
const { z } = require('zod');
const { makeText } = require('../chat/work');

const server = new McpServer({ name: 'wiki', version: '1' });
server.registerTool(
  'read',
  { description: 'Reads a page', inputSchema: z.object({ order: z.string() }) },
  ({ order }) => ({ content: [{ type: 'text', text: makeText(order) }] }),
);
void server.connect(new StdioServerTransport());
