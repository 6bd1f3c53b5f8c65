// Runs the README's member on Deno, in a cluster with the README's member on Node.js.
import { expect, it } from "vitest";
import { blocksOf, PageShell } from "../system/helpers/page-shell.ts";
import { until } from "../system/helpers/until.ts";
import { inDeno } from "./package/runtimes.ts";

it("README.md: a member on Deno replicates a write over WebSockets", async (context) => {
  const shell = new PageShell();
  const deno = inDeno(context, shell.folder, ["-A"]);
  for (const [name, value] of Object.entries(deno.env)) shell.set(name, value);
  const [server, member] = blocksOf("README.md", "Join from Deno over WebSockets");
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
