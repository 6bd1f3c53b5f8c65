// A Jest test file. Each Jest worker uses its own database.
const { createClient } = require("redis");

const client = createClient({
  url: process.env.REDIS_URL,
  database: Number(process.env.JEST_WORKER_ID) % 16,
});

beforeAll(() => client.connect());
beforeEach(() => client.flushDb());
afterAll(() => client.close());

test("counts visits", async () => {
  await client.incr("visits");
  expect(await client.get("visits")).toBe("1");
});
