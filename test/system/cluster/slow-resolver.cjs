// Preloaded into a node. It imitates a system resolver whose first name server is dead: a name that
// ends with ".test" resolves to 127.0.0.1, but later than the timeouts of dials and of --peers.
const dns = require("node:dns");
const { syncBuiltinESMExports } = require("node:module");
const { setTimeout: sleep } = require("node:timers/promises");

const DELAY_MS = Number(process.env.RESOLVER_DELAY_MS ?? 3500);

const { lookup } = dns;
dns.lookup = (host, ...rest) => {
  if (host.endsWith(".test")) setTimeout(lookup, DELAY_MS, "127.0.0.1", ...rest);
  else lookup(host, ...rest);
};
const promised = dns.promises.lookup;
dns.promises.lookup = async (host, options) =>
  promised(host.endsWith(".test") ? await sleep(DELAY_MS, "127.0.0.1") : host, options);
syncBuiltinESMExports();
