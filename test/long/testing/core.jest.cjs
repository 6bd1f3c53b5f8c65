// Replaces @redis/client, which the real `redis` loads too.
const { connectionsDuring } = require("./decoy.cjs");

beforeEach(() => jest.resetModules());

it.each([
  { replaced: ["@redis/client"], loaded: ["@redis/client", "redis"] },
  { replaced: ["@redis/client"], loaded: ["redis", "@redis/client"] },
  { replaced: ["@redis/client", "redis"], loaded: ["redis", "@redis/client"] },
])("replaces $replaced and loads $loaded", async ({ replaced, loaded }) => {
  for (const name of replaced) jest.doMock(name, () => require("ringlet/testing/redis"));
  const connections = await connectionsDuring(async (_, url) => {
    for (const name of loaded) {
      const { createClient, ErrorReply } = require(name);
      const client = await createClient({ url }).connect();
      expect(await client.json.set("doc", "$", {})).toBe("OK");
      await expect(client.incr("doc")).rejects.toBeInstanceOf(ErrorReply);
    }
  });
  expect(connections).toBe(0);
});
