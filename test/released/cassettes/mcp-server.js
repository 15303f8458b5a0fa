// An MCP server over stdin and stdout, with one tool for each form of a result.
const { McpServer } = require('@modelcontextprotocol/server');
const { StdioServerTransport } = require('@modelcontextprotocol/server/stdio');

const text = (value) => ({ type: 'text', text: value });
const data = Buffer.from('not really a picture').toString('base64');
const image = { type: 'image', mimeType: 'image/png', data };

const RESULTS = {
  plain: { content: [text('Two orders')] },
  repeated: { content: [text('{ "orders": 2 }')], structuredContent: { orders: 2 } },
  wrapped: { content: [text('Two orders')], structuredContent: { content: 'Two orders' } },
  structured: { content: [text('See the data')], structuredContent: { orders: 2 } },
  picture: { content: [image], structuredContent: { content: [image] } },
  resources: {
    content: [
      { type: 'resource_link', name: 'orders', uri: 'shop://orders' },
      { type: 'resource', resource: { uri: 'shop://note', text: 'A note' } },
      { type: 'resource', resource: { uri: 'shop://scan', blob: data } },
    ],
  },
  failing: { content: [text('No such order')], isError: true },
};

const server = new McpServer({ name: 'shop', version: '1' });
for (const [name, result] of Object.entries(RESULTS))
  server.registerTool(name, { description: 'Reads orders' }, () => result);
void server.connect(new StdioServerTransport());
