/** Tests that the restart of a strict member holds neither its log nor its snapshot in memory. */
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { built } from "../bucket/nodes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";

const MIB = 1024 * 1024;
const KEYS = 400;
const PACKAGE = new URL("../../../dist/runtime/node/create-node.js", import.meta.url);

/** Prints the last value, and the peak memory in MiB. */
const RESTART = `
  const { createNode } = await import("${PACKAGE}");
  let peak = 0;
  setInterval(() => (peak = Math.max(peak, process.memoryUsage.rss())), 5);
  const node = await createNode({ data: process.argv[1], strict: "all", listen: false });
  await node.ready();
  const value = await node.get("0", { as: "text" });
  console.log(JSON.stringify({ value: value.trim(), peak: peak / ${MIB} }));
  process.exit();
`;

it("lets the log grow with the data, and replays it in bounded memory", async () => {
  const data = temporaryFolder();
  const node = await built.createNode({ data, strict: "all", listen: false, log: SILENT });
  const states = () => readdirSync(data).filter((name) => name.startsWith("strict-state"));
  let writes = 0;
  const write = (key: number) => {
    const value = Buffer.alloc(MIB, " ");
    value.write(`${++writes}`);
    return node.set(`${key}`, value);
  };
  try {
    for (let key = 0; key < KEYS; key++) await write(key);
    while (states().length === 0) await write(0);
    await expect.poll(states).toEqual([expect.stringMatching(/\d$/)]);
    const before = states();
    for (let more = 0; more < 0.9 * KEYS; more++) await write(0);
    expect(states()).toEqual(before);
  } finally {
    await node.close();
  }
  const flags = ["--input-type=module", "--eval", RESTART, data];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  const { value, peak } = JSON.parse(stdout.trim().split("\n").at(-1)!);
  expect(value).toBe(`${writes}`);
  // Either file in memory would add at least 360 MiB to the data and the 100 MiB of Node.js.
  expect(peak).toBeLessThan(KEYS + 450);
}, 300_000);
