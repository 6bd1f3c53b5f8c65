// Runs the programs of docs/cluster/clients.md. Clients with several addresses must fail over when their
// member is killed.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { type Cluster, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

const EXAMPLES = fileURLToPath(new URL("../../../examples/failover/", import.meta.url));
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

function startProgram(name: string, cluster: Cluster) {
  const addresses = cluster.members.map(({ port }) => `127.0.0.1:${port}`);
  const program = spawn(process.execPath, [`${EXAMPLES}${name}.mjs`, ...addresses]);
  onTestFinished(() => void program.kill("SIGKILL"));
  const output = { text: "" };
  for (const stream of [program.stdout, program.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output.text += text;
    });
  }
  return { program, output, ended: once(program, "close") };
}

it.each(["ioredis", "node-redis"])(
  "examples/failover/%s.mjs completes all writes although its member is killed halfway",
  async (name) => {
    const cluster = await startInProcess({ places: places(3), flags: QUORUM, processes: [0] });
    await cluster.ready();
    const { program, output, ended } = startProgram(name, cluster);
    const says = (line: string) =>
      until(
        () => output.text.includes(line) || program.exitCode !== null,
        () => `it did not say "${line}":\n${output.text}`,
      );
    await says("20 jobs are done");
    await cluster.members[0]!.kill();
    expect([await ended, output.text]).toEqual([
      [0, null],
      expect.stringMatching(/^connection: /m),
    ]);
    expect(output.text).toContain("100 jobs are done");
    const keys = Array.from({ length: 100 }, (_, i) => `job:${i + 1}`);
    expect(await cluster.members[2]!.send(["EXISTS", ...keys])).toEqual([":100\r\n"]);
  },
);
