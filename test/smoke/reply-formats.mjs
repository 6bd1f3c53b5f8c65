// Checks the default for `as`, the format "plain" and the option `errors` on any kind of client. It
// imports nothing, so that it also runs in a Worker.

const ID = "123456789012345678901";

/** The result of describeFormats() on a correct client. */
export const FORMATS = {
  defaults: ["[1]", "[1]", "[1]", ["[1]"], true, 1, "missing"],
  parsed: [[1], [1], [1], [[1]]],
  overridden: ["Uint8Array", "Uint8Array", "Uint8Array", "Map", [1]],
  plain: [
    JSON.parse(`{ "id": "${ID}", "__proto__": "true" }`),
    "1152921504606846976",
    [
      ["low", "-Infinity"],
      ["one", 1.5],
    ],
  ],
  returned: [3, { code: "WRONGTYPE", message: "WRONGTYPE" }, { id: ID }],
  thrown: [
    "WRONGTYPE",
    "command 2 of the transaction; the other commands were run, and are not rolled back",
    "2",
  ],
  refused: ['BAD_ARGUMENT: errors must be "throw" or "return", not "skip"', [3], "BAD_SETTING"],
};

/** `open(as)` returns a client with that default. The result has been through JSON.stringify(). */
export async function describeFormats(open, prefix) {
  const [key, hash, count, scores, other] = [..."khcso"].map((name) => `${prefix}{f}${name}`);
  const [plain, json] = [await open("plain"), await open("json")];
  const readAll = async (client) => {
    await client.set(key, "[1]");
    return [
      await client.get(key),
      await client.set(key, "[1]", { get: true, as: undefined }),
      await client.execute(["GET", key], { as: undefined }),
      await client.transaction([["GET", key]]),
    ];
  };
  const found = {};
  found.parsed = await readAll(json);
  found.defaults = [
    ...(await readAll(plain)),
    await plain.set(other, 1, { nx: true }),
    await plain.del(other),
    (await Promise.all([other].map(plain.get.bind(plain))))[0] ?? "missing",
  ];
  await plain.execute(["HSET", hash, "id", ID, "__proto__", "true"]);
  const kindOf = async (reply) => Object.prototype.toString.call(await reply).slice(8, -1);
  found.overridden = [
    await kindOf(plain.get(key, { as: "bytes" })),
    await kindOf(plain.set(key, "[1]", { get: true, as: "bytes" })),
    await kindOf(plain.execute(["GET", key], { as: "bytes" })),
    await kindOf(plain.execute(["HGETALL", hash], { as: "text" })),
    await plain.get(key, { as: "json" }),
  ];
  await plain.execute(["ZADD", scores, "-inf", "low", 1.5, "one"]);
  found.plain = [
    await plain.execute(["HGETALL", hash]),
    await plain.execute(["INCRBY", count, 2n ** 60n]),
    await plain.execute(["ZRANGE", scores, 0, -1, "WITHSCORES"]),
  ];
  await plain.execute(["HDEL", hash, "__proto__"]);
  const failing = (first, last) => [first, ["LLEN", key], last];
  found.returned = await plain.transaction(failing(["STRLEN", key], ["HGETALL", hash]), {
    errors: "return",
  });
  const error = await plain
    .transaction(failing(["INCR", other], ["INCR", other]), { errors: "throw" })
    .catch((error) => error);
  found.thrown = [error.code, /\((.*)\)$/.exec(error.message)?.[1], await plain.get(other)];
  found.refused = [
    await plain
      .transaction([["INCR", other]], { errors: "skip" })
      .catch(({ code, message }) => `${code}: ${message.split(";")[0]}`),
    await plain.transaction([["INCR", other]], { errors: "throw" }),
    await (async () => open("txt"))().catch(({ code }) => code),
  ];
  const shorten = (name, value) => (name === "message" ? value.split(" ")[0] : value);
  return JSON.parse(JSON.stringify(found, shorten));
}
