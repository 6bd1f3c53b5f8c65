// A server that counts connections, at the address that a test gives to its clients.
const { createServer } = require("node:net");

/** Runs `use` with the decoy's address. Resolves to the number of connections, at the first one. */
exports.connectionsDuring = async (use) => {
  const host = "127.0.0.1";
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.destroy();
  });
  const reached = new Promise((resolve) => server.once("connection", resolve));
  await new Promise((resolve) => server.listen(0, host, resolve));
  const { port } = server.address();
  try {
    await Promise.race([reached, use({ host, port }, `redis://${host}:${port}`)]);
  } finally {
    server.close();
  }
  return connections;
};
