// Runs a three-member ring in one process. In production, each member has its own machine.
import { createNode } from "ringlet/node";

const host = "127.0.0.1";
const port = Number(process.argv[2] ?? 7101);
const racks = ["rack1", "rack2", "rack3"];
const seeds = racks.map((rack, i) => `${host}:${port + i}:${rack}:localdc:0`);
const text = (bytes) => (bytes === undefined ? "nothing" : new TextDecoder().decode(bytes));

const nodes = [];
try {
  for (const [i, rack] of racks.entries()) {
    nodes.push(
      await createNode({
        data: false,
        listen: { host, port: 0 }, // for Redis clients; node.address has the chosen port
        cluster: { rack, tokens: "0", listen: { host, port: port + i }, seeds },
      }),
    );
  }
  await Promise.all(nodes.map((node) => node.ready({ signal: AbortSignal.timeout(10_000) })));

  // ready() needs only a quorum. Wait until all members see each other before stopping one.
  const areUp = (node) => node.members().every(({ state }) => state === "up");
  while (!nodes.every(areUp)) await new Promise((resolve) => setTimeout(resolve, 10));

  const [one, two, three] = nodes;
  one.onMember(({ kind, member }) => console.log(`${member.rack} is ${kind}`));

  await one.set("greeting", "hello", { expiresInMs: 60_000 });
  console.log(text(await two.get("greeting", { signal: AbortSignal.timeout(1000) })));
  console.log(await three.execute(["INCRBY", "visits", 2], { consistency: "DC_SAFE_QUORUM" }));

  await three.close();
  await one.set("greeting", "still here"); // two of three replicas are still a quorum
  console.log(text(await two.get("greeting")));

  await two.close();
  await one.set("greeting", "no quorum").catch(({ code, message }) => console.log(code, message));
} finally {
  await Promise.all(nodes.map((node) => node.close()));
}
