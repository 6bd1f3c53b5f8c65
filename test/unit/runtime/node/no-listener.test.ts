/** Nodes that serve only their own process, and the short forms of their options. */
import { expect, test } from "vitest";
import type { BytesSetting } from "../../../../src/base/settings/setting.ts";
import { asOptions } from "../../../../src/base/settings/setting-options.ts";
import { SETTINGS, settingNames } from "../../../../src/base/settings/setting-table.ts";
import { createNode } from "../../../../src/runtime/node/exports.ts";
import { readNodeOptions } from "../../../../src/runtime/node/node-options.ts";

const servers = () => process.getActiveResourcesInfo().filter((kind) => kind === "TCPServerWrap");

test.each([false, true])("listen: false opens no port (strict: %s)", async (strict) => {
  await expect.poll(servers).toEqual([]);
  await using node = await createNode({ listen: false, strict });
  expect(servers()).toEqual([]);
  await using listening = await createNode({ listen: "127.0.0.1:0" });
  expect(servers()).toHaveLength(1);
  expect(listening.url).toBe(`redis://127.0.0.1:${listening.address.port}`);

  expect(await node.execute(["INCR", "visits"], { database: 15 })).toBe(1);
  expect(node.served.node.settings.get("strictDatabases")).toBe(strict ? "all" : "");
  for (const name of ["url", "address"] as const) {
    expect(() => node[name]).toThrow(expect.objectContaining({ code: "NOT_LISTENING" }));
    expect(Object.keys(node)).not.toContain(name);
  }
});

test("every byte setting accepts a size with a unit", () => {
  const names = settingNames.filter((name) => SETTINGS[name].type === "bytes");
  expect(names).toContain("maxMemoryBytes");
  for (const name of names) {
    const kib = Math.floor((SETTINGS[name] as BytesSetting).max / 1024);
    expect(readNodeOptions(asOptions({ [name]: `${kib} KB` })).settings).toEqual({
      [name]: kib * 1024,
    });
  }
});

test("a size reaches the running node", async () => {
  await using node = await createNode({ listen: false, maxmemory: "100mb" });
  expect(node.served.node.settings.get("maxMemoryBytes")).toBe(104_857_600);
});
