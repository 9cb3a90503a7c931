// The least that Node can do for a proxy that connects: the first request for each type gets a
// response that was encoded before. Arguments: the own address, and the JSON of a list with the
// type URL and the framed response, in base64, of each type.

const { createServer } = require('node:http2');

const [host, port] = process.argv[2].split(':');
const responses = JSON.parse(process.argv[3]).map(([url, text]) => [
  url,
  Buffer.from(text, 'base64'),
]);

function serve(stream) {
  const unsent = new Map(responses);
  stream.on('error', () => {}).respond({ ':status': 200, 'content-type': 'application/grpc' });
  stream.on('data', (chunk) => {
    for (const [url, response] of unsent) {
      if (chunk.includes(url) && unsent.delete(url)) stream.write(response);
    }
  });
}

createServer()
  .on('stream', serve)
  .listen({ host, port: Number(port) });
