// Scripts in an endless loop where Lua cannot suspend them.
import { expect, it } from "vitest";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { RawClient } from "../differential/raw-client.ts";

it("a loop that cannot be suspended is aborted after the threshold", async () => {
  const node = await createNode({ listen: "127.0.0.1:0", busyReplyThreshold: 1 });
  const client = await RawClient.connect({ host: "127.0.0.1", port: node.address.port });
  try {
    const endless = "function() while true do end end";
    for (const call of [
      `table.sort({ 1, 2, 3 }, ${endless})`,
      `string.gsub('abc', '.', ${endless})`,
      `return setmetatable({}, { __index = ${endless} }).x`,
    ]) {
      const caught = `while true do pcall(function() ${call} end) end`;
      const [ended] = await client.send([["EVAL", caught, "0"]]);
      expect(ended).toMatch(/^-ERR the script ran for too long .*, on @user_script:1\./);
    }
    const [, , inTransaction, ping] = await client.send([
      ["MULTI"],
      ["EVAL", "while true do end", "0"],
      ["EXEC"],
      ["PING"],
    ]);
    expect(inTransaction).toMatch(/^\*1\r\n-ERR the script ran for too long/);
    expect(ping).toBe("+PONG\r\n");
  } finally {
    client.close();
    await node.close();
  }
});
