// The smoke test of a node, which runs in every runtime. It is copied next to an installed package.

/**
 * Checks createNode() of an entry point, as a standalone node and as three members on the given
 * ports. Returns the number of checks that passed.
 */
export async function smoke(entry, ports) {
  const { createNode } = await import(entry);
  const host = "127.0.0.1";
  const alone = await createNode({ listen: { host, port: 0 } });
  let checks = 0;
  try {
    checks += await checkNode(alone);
    checks += await checkSearch(alone);
  } finally {
    await alone.close();
  }
  for (const peerTransport of ["tcp", "websocket"]) {
    const seeds = ports.map((port, i) => `${host}:${port}:rack${i}:localdc:0`);
    const start = (port, i) =>
      createNode({
        data: false,
        listen: { host, port: 0 },
        cluster: { rack: `rack${i}`, tokens: "0", listen: { host, port }, seeds, secret: SECRET },
        peerTransport,
        readConsistency: "dc_quorum",
        writeConsistency: "dc_quorum",
      });
    const members = await Promise.all(ports.map(start));
    try {
      await Promise.all(members.map((member) => member.ready()));
      checks += await checkSearch(members[0]);
      checks += await checkRing(members);
    } finally {
      await Promise.all(members.map((member) => member.close()));
    }
  }
  return checks;
}

const SECRET = "what the members know and nobody else";

/** Checks the command methods of a local or remote node. */
export async function checkNode(node) {
  const { check, count } = checker();
  await node.set("text", "grüß dich");
  check(textOf(await node.get("text")), "grüß dich");
  const bytes = Uint8Array.from({ length: 300_000 }, (_, i) => i * 7);
  await node.set("bytes", bytes, { expiresInMs: 60_000 });
  const kept = await node.get("bytes");
  check(kept.length === bytes.length && kept.every((byte, i) => byte === bytes[i]), true);
  check((await node.execute(["PTTL", "bytes"])) > 0, true);
  const sums = await Promise.all(Array.from({ length: 100 }, () => node.execute(["INCR", "sum"])));
  check(sums.join(), Array.from(sums, (_, i) => i + 1).join());
  check(await node.execute(["HSET", "hash", "one", 1, "two", 2]), 2);
  const [one, none] = await node.execute(["HMGET", "hash", "one", "three"]);
  check(`${textOf(one)} ${none}`, "1 null");
  check(await node.execute(["INCR", "text"]).catch(messageOf), NO_INTEGER);
  check(await node.set("text", "[1]", { get: true, as: "text" }), "grüß dich");
  check(await node.set("text", "[2]", { nx: true }), false);
  check((await node.get("text", { as: "json" }))[0], 1);
  const double = async () => [["INCRBY", "sum", await node.get("sum")]];
  check((await node.transaction(double, { watch: "sum" })).join(), "200");
  check((await node.transaction([["GET", "sum"]], { as: "text" }))[0], "200");
  check(await node.del(["text", "sum"]), 2);
  check(await node.get("text"), undefined);
  return count();
}

const NO_INTEGER = "ERR value is not an integer or out of range";

/** Checks JSON and search. It leaves a cursor open, which must not keep the process running. */
async function checkSearch(node) {
  const { check, count } = checker();
  const run = (line) => node.execute(line.split(" "), { as: "text" });
  const vector = "$.v AS v VECTOR HNSW 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2";
  await run(`FT.CREATE i ON JSON SCHEMA $.t AS t TEXT ${vector}`);
  for (const n of [1, 60, 120]) await run(`JSON.SET d${n} $ {"t":"Grüße,running","v":[${n}]}`);
  check(await run("JSON.GET d1 $.t"), '["Grüße,running"]');
  const nearest = await run("FT.SEARCH i (grüße\trun)=>[KNN\t1\t@v\t$q] PARAMS 2 q A DIALECT 2");
  check(nearest.get("results")[0].get("id"), "d60");
  await run("FT.CREATE de ON JSON LANGUAGE german SCHEMA $.t AS t TEXT");
  check((await run("FT.SEARCH de GRUSS")).get("total_results"), 3);
  const [, cursor] = await run("FT.AGGREGATE i * WITHCURSOR COUNT 1");
  check(cursor > 0, true);
  return count();
}

/** Checks three members that each hold all keys. */
async function checkRing(members) {
  const { check, count } = checker();
  for (const [i, member] of members.entries()) await member.set(`key ${i}`, `value ${i}`);
  for (const member of members) {
    const values = await member.execute(["MGET", "key 0", "key 1", "key 2"]);
    check(values.map(textOf).join(), "value 0,value 1,value 2");
  }
  await members[2].close();
  await members[0].set("key 2", "without it");
  check(textOf(await members[1].get("key 2")), "without it");
  return count();
}

function checker() {
  let checks = 0;
  return {
    count: () => checks,
    check: (is, expected) => {
      if (is !== expected) throw new Error(`${is} in place of ${expected}`);
      checks++;
    },
  };
}

const textOf = (bytes) => new TextDecoder().decode(bytes);
const messageOf = ({ message }) => message;
