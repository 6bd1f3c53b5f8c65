// Uses search and JSON through GLIDE with its default settings.
import { createRequire } from "node:module";
import { describe, expect, it } from "vitest";
import { useMode } from "../helpers/modes.ts";
import { requirePackages } from "../helpers/programs.ts";

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode, { answerAs: "plain" });

  it("GLIDE reads the replies of search and JSON", async (context) => {
    const require = createRequire(`${requirePackages(context, "glide-full")}/`);
    const { Batch, GlideClient, GlideFt, GlideJson, JsonBatch } = require("@valkey/valkey-glide");
    const addresses = [{ host: "127.0.0.1", port: connect().options.port }];
    const client = await GlideClient.createClient({ addresses, requestTimeout: 30_000 });
    context.onTestFinished(() => client.close());

    await expect(GlideFt.info(client, "shop")).rejects.toThrow("not found in database 0");
    const price = { type: "NUMERIC", name: "$.price", alias: "price" };
    await GlideFt.create(client, "shop", [price], { dataType: "JSON", prefixes: ["item:"] });
    await GlideJson.set(client, "item:1", "$", '{"price":2}');
    expect(await GlideJson.numincrby(client, "item:1", "$.price", 1)).toBe("[3]");
    expect(await GlideJson.type(client, "item:1", { path: "$.price" })).toEqual(["integer"]);
    await expect
      .poll(() => GlideFt.search(client, "shop", "@price:[3 3]"))
      .toEqual([1, [{ key: "item:1", value: [{ key: "$", value: '{"price":3}' }] }]]);
    expect(await GlideFt.info(client, "shop", { scope: "LOCAL" })).toMatchObject({ num_docs: 1 });
    expect(await GlideFt.aggregate(client, "shop", "*", { loadFields: ["@price"] })).toEqual([
      [{ key: "price", value: "3" }],
    ]);

    const batch = new Batch(true).hset("{item:1}", { a: "b" }).hgetall("{item:1}");
    JsonBatch.type(batch, "item:1");
    expect(await client.exec(batch, true)).toEqual([1, [{ key: "a", value: "b" }], "object"]);

    const renamed = await GlideClient.createClient({
      addresses,
      requestTimeout: 30_000,
      libName: "shop",
    });
    context.onTestFinished(() => renamed.close());
    expect(await GlideFt.search(renamed, "shop", "*")).toEqual(
      await GlideFt.search(client, "shop", "*"),
    );
  });
});
