import { expect, it } from "vitest";
import { TestNode } from "./node-under-test.ts";

it.each([
  ["SUNIONSTORE out s", ["SET out 1", "SADD s x"], "out:new out:set s:sadd out:sunionstore"],
  ["SDIFFSTORE out s s", ["SET out 1", "DEL out"], "out:new out:set out:del"],
])("%s does not report the writes between its steps as its own", async (line, others, expected) => {
  const node = new TestNode({ keyspaceEvents: "KAn" });
  const [client, other, listener] = [node.connect(), node.connect(), node.connect()];
  client.run("SADD", "s", ...Array.from({ length: 40_000 }, (_, i) => `m${i}`));
  await node.runtime.advance(0);
  listener.run("PSUBSCRIBE", "*");
  client.send(line.split(" "));
  expect(client.take()).toBe("");
  for (const write of others) other.run(...write.split(" "));
  while (client.take() === "") await node.runtime.advance(1);
  await node.runtime.advance(10);
  const found = listener.take().matchAll(/__:(.*)\r\n\$\d+\r\n(.*)\r\n/g);
  expect([...found].map(([, key, event]) => `${key}:${event}`).join(" ")).toBe(expected);
});
