// Runs the README's replica on Deno, and the manual's member on Deno.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { blocksOf, PageShell } from "../system/helpers/page-shell.ts";
import { until } from "../system/helpers/until.ts";
import { inDeno } from "./package/runtimes.ts";

it("README.md: a replica on Deno reads its own write from a cluster of ringlet dev", async (context) => {
  const shell = new PageShell();
  const deno = inDeno(context, shell.folder, ["--allow-net"]);
  for (const [name, value] of Object.entries(deno.env)) shell.set(name, value);
  const example = readFileSync(new URL("../../examples/deno-replica.mjs", import.meta.url), "utf8");
  const [shown] = blocksOf("README.md", "Read from a replica on Deno");
  expect(example.replaceAll("\n\n", "\n")).toContain(shown!.text);
  await shell.run(`echo {} > package.json\ncat > replica.mjs <<'END'\n${example}END`);

  await shell.startDev(`--port ${await shell.port(8102)} --web-port ${await shell.port(8122)}`);
  const run = () => shell.run(`NO_COLOR=1 '${deno.node}' ${deno.nodeFlags.join(" ")} replica.mjs`);
  // A stall makes the copy stale, and the read is then correct but remote.
  await expect.poll(run).toBe('[ "ada" ] 1\n');
});

it("docs/modes.md: a member on Deno replicates a write over WebSockets", async (context) => {
  const shell = new PageShell();
  const deno = inDeno(context, shell.folder, ["-A"]);
  for (const [name, value] of Object.entries(deno.env)) shell.set(name, value);
  const [server, member] = blocksOf("docs/modes.md", "A member on Deno");
  // Deno reads node_modules only in a project with a package.json.
  await shell.run(`echo {} > package.json\ncat > member.mjs <<'END'\n${member!.text}END`);

  const log = await shell.start(`RINGLET_LISTEN=127.0.0.1:8102 ${server!.text}`);
  const output = await shell.start(
    `NO_COLOR=1 '${deno.node}' ${deno.nodeFlags.join(" ")} member.mjs`,
  );
  await until(() => output().endsWith("\n"), log);
  expect(output()).toBe("1\n");
  await expect.poll(() => shell.run("npx ringlet cli -p 8102 GET visits")).toBe('"1"\n');
});
