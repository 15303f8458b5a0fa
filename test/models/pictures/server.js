/** MCP server over stdin and stdout. The input of `shot` describes the pictures of its result. */
const { McpServer } = require('@modelcontextprotocol/server');
const { StdioServerTransport } = require('@modelcontextprotocol/server/stdio');
const { z } = require('zod');
const { png } = require('./png');

const inputSchema = z.object({
  label: z.string().optional(),
  bytes: z.number().optional(),
  count: z.number().optional(),
  blocks: z.array(z.any()).optional(),
});

const server = new McpServer({ name: 'screen', version: '1' });
server.registerTool('shot', { description: 'Takes a screenshot', inputSchema }, (input) => {
  const image = { type: 'image', mimeType: 'image/png', data: png(input.label, input.bytes) };
  const blocks = input.blocks ?? Array.from({ length: input.count ?? 1 }, () => image);
  return { content: [{ type: 'text', text: 'The login page' }, ...blocks] };
});
void server.connect(new StdioServerTransport());
