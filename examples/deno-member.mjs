// A ring member on Deno that serves a visit counter shared by all members.
// Usage: deno run --allow-net --allow-read --allow-env --allow-sys deno-member.mjs <arguments>
// The arguments are: <peer port> <rack> <seeds> <HTTP port>
import { createNode } from "ringlet/deno";

const host = "127.0.0.1";
const [port, rack, seeds, visitors] = Deno.args;

const node = await createNode({
  data: false,
  listen: { host, port: 0 }, // for Redis clients; node.address has the chosen port
  cluster: { rack, tokens: "0", listen: { host, port: Number(port) }, seeds: seeds.split(",") },
});
await node.ready();

Deno.serve({ hostname: host, port: Number(visitors) }, async () => {
  const visits = await node.execute(["INCR", "visits"]);
  return new Response(`You are visitor ${visits} of the whole ring.\n`);
});
