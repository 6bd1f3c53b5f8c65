// Tests that workers which run at the same time are given different ports.
import { expect, it } from "vitest";
import { claimBlocks, freePorts } from "./free-ports.ts";
import { PageShell } from "./page-shell.ts";

it("two workers with the same pool ID are never given the same port", async () => {
  // The query loads a second instance of the module, as another worker would.
  const other = await import("./free-ports.ts?other");
  const own = new Set(await freePorts(100));
  const theirs: number[] = await other.freePorts(100);
  expect(theirs.filter((port) => own.has(port))).toEqual([]);
});

it("gives each of many workers its own adjacent blocks", async () => {
  const ranges = await Promise.all(Array.from({ length: 17 }, () => claimBlocks(2)));
  for (const { release } of ranges) release();
  expect(new Set(ranges.flatMap(({ first }) => [first, first + 100])).size).toBe(34);
});

it("gives two shells different ports, although neither has started a server", async () => {
  const ports: number[] = [];
  for (const shell of [new PageShell(), new PageShell()]) {
    for (let onPage = 7000; onPage < 7300; onPage += 10) ports.push(await shell.port(onPage));
  }
  expect(new Set(ports).size).toBe(ports.length);
});
