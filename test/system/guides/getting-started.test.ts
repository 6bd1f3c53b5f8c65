// Follows docs/getting-started.md with the built package. Runs alone.
import { expect, it } from "vitest";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";

const blocks = (heading: string) =>
  blocksOf("docs/getting-started.md", heading).map(({ text }) => text);

const save = (shell: PageShell, name: string, text: string) =>
  shell.run(`cat > ${name} <<'END'\n${text}END`);

it("starts a server that stores a key in ./ringlet", async () => {
  const shell = new PageShell();
  const [start, session] = blocks("Start a server");
  // `npm start` would run `ringlet serve` in the checkout, on the default port.
  expect(start).toBe("npm start\n");
  await shell.start("npx ringlet serve --listen 127.0.0.1:8102");
  await shell.listens(8102);
  shell.set("CLI_FLAGS", `-p ${await shell.port(8102)}`);
  expect(await shell.session(session!)).toBe(session);
  expect(await shell.run("ls ringlet")).not.toBe("");
});

it("embeds a node whose data survives the process", async () => {
  const shell = new PageShell();
  const [program, session] = blocks("Embed a node");
  await save(shell, "app.mjs", program!);
  expect(await shell.session(session!)).toBe(session);
});

it("runs three servers, stops one, and reads its write from a replica", async () => {
  const shell = new PageShell();
  const [start, status, failover] = blocks("Run three servers");
  const output = await shell.start(`${start}wait; echo stopped`);
  await expect.poll(() => shell.run(status!)).toMatch(/^Healthy: all 3 members of the strict/);
  expect(await shell.session(failover!)).toBe(failover);

  const [program, session] = blocks("Read from a replica at the edge");
  // Node.js 20 has no WebSocket.
  const webSocket = 'globalThis.WebSocket ??= (await import("ws")).WebSocket;\n';
  await save(shell, "edge.mjs", webSocket + program);
  // A stall makes the copy stale, and the read is then correct but remote.
  await expect.poll(() => shell.session(session!)).toBe(session);

  await shell.run(`set -e\n${blocks("Stop the cluster")[0]}`);
  await expect.poll(output).toContain("stopped\n");
});
