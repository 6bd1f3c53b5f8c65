// Preloaded into test runners. The clients use default and invented addresses, so no socket may
// connect, except to a decoy server of the same process, and no name may be resolved.
const dns = require("node:dns");
const { Server, Socket } = require("node:net");

function fail() {
  process.stderr.write(new Error("The network was used.").stack);
  process.exit(1);
}

const decoys = new Set();
const { listen } = Server.prototype;
Server.prototype.listen = function (...args) {
  this.once("listening", () => decoys.add(`127.0.0.1:${this.address().port}`));
  return listen.apply(this, args);
};
const { connect } = Socket.prototype;
Socket.prototype.connect = function (...args) {
  const [{ host, port }] = args.flat();
  return decoys.has(`${host}:${port}`) ? connect.apply(this, args) : fail();
};
for (const module of [dns, dns.promises]) {
  const { lookup } = module;
  // Vite resolves localhost when it starts, and listen() resolves the address of a decoy.
  module.lookup = (host, ...rest) =>
    ["localhost", "127.0.0.1"].includes(host) ? lookup(host, ...rest) : fail();
}
