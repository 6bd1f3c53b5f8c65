// Joins between this build and a release that does not check authentication succeed with a warning.
import { it } from "vitest";
import {
  ClusterMember,
  freePorts,
  places,
  startCluster,
} from "../system/helpers/cluster-harness.ts";
import { releasedMain } from "./package/released.ts";

it.for(["contacted", "joining"] as const)(
  "warns of a join without a password when the %s node runs 1eb10f76",
  async (older, context) => {
    const released = { main: releasedMain(context, "1eb10f76") };
    const cluster = await startCluster({
      places: places(1),
      flags: ["--requirepass", "secret"],
      flagsOf: () => (older === "joining" ? ["--format-upgrade", "postpone"] : []),
      runOf: () => (older === "contacted" ? released : {}),
    });
    await cluster.ready();
    const contacted = cluster.members[0]!;
    const [port, peerPort] = (await freePorts(2)) as [number, number];
    const joining = new ClusterMember(port, peerPort, {
      ...(older === "joining" && released),
      flags: [
        ...["--listen", `127.0.0.1:${port}`, "--stats-listen", "127.0.0.1:0"],
        ...(older === "joining" ? ["--cluster-name", "tested"] : []),
        ...["--dyn-listen", `127.0.0.1:${peerPort}`],
        ...["--join", `127.0.0.1:${contacted.peerPort}`],
      ],
    });
    await joining.start();
    await joining.ready();
    await (older === "joining" ? contacted : joining).logs(/older release.*without AUTH/);
    if (older === "contacted") await joining.logs(/older release.*Pass --read-consistency/);
  },
);
