// Starts clusters of machines with `--members`. A loopback address stands for each machine.
import { join } from "node:path";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import type { RunningNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { clientOf, startMachine } from "./machine.ts";

/** Returns functions that start machines with the default ports, on addresses of their own. */
export async function network() {
  const [unique] = (await freePorts(1)) as [number];
  const root = testDirectory();
  const hostOf = (machine: number) => `127.${unique >> 8}.${unique & 255}.${machine}`;
  const folderOf = (machine: number) => join(root, `${machine}`);
  const flagsOf = (machine: number, members: number) => [
    ...["--listen", `${hostOf(machine)}:8102`, "--bind", hostOf(machine)],
    ...["--members", `${members}`, "--data", folderOf(machine)],
  ];
  return {
    hostOf,
    folderOf,
    flagsOf,
    peers: (count: number) => [
      "--peers",
      Array.from({ length: count }, (_, i) => hostOf(i + 1)).join(),
    ],
    start: (machine: number, members: number, flags: readonly string[]) =>
      startMachine([...flagsOf(machine, members), ...flags]),
  };
}

/** Returns the hosts of the members of each rack, once no membership change is in progress. */
export async function racksOf(machine: RunningNode, members: number): Promise<string[][]> {
  const client = clientOf(machine);
  let listed: { address: string; rack: string }[] = [];
  await until(async () => {
    const ring = (await (await fetch(`${machine.statsUrl}/ring`)).json()) as {
      members: typeof listed;
    };
    listed = ring.members;
    const status = String(await client.call("RINGLET", "MEMBER", "STATUS"));
    return listed.length === members && /no change/i.test(status);
  });
  const racks = [...new Set(listed.map(({ rack }) => rack))].sort();
  return racks.map((name) =>
    listed.flatMap(({ address, rack }) => (rack === name ? address.split(":")[0]! : [])).sort(),
  );
}
