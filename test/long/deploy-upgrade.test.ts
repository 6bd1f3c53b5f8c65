// Applies the files in deploy/ to clusters that the files of the previous release have started.
import { mkdirSync, rmSync } from "node:fs";
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import {
  composeMembers,
  kubernetesMembers,
  systemdMembers,
} from "../system/helpers/deploy-files.ts";
import { onLoopback } from "../system/helpers/deploy-loopback.ts";
import type { RingletProcess } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

const SECRETS = { password: "the password", cluster: "the secret of the cluster" };
const FILES = { compose: composeMembers, systemd: systemdMembers, kubernetes: kubernetesMembers };

/** The file, the value of `--strict`, the value of a key, and further variables. */
type Case = [keyof typeof FILES, "" | "all", string | null, Record<string, string>?];

const RING: Case = ["kubernetes", "", "value"];
const CASES = breadth<Case[]>(
  [RING],
  [
    RING,
    ["compose", "", null],
    ["systemd", "", "value", { RINGLET_MEMBERS: "2" }],
    ["compose", "all", "value"],
    ["systemd", "all", "value", { RINGLET_MEMBERS: "2" }],
  ],
);

async function stop({ process, ended }: RingletProcess): Promise<void> {
  process.kill("SIGTERM");
  expect((await ended).code).toBe(0);
}

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux").for(CASES)(
  "the files for %s keep the mode and the hash of a cluster with --strict %j and the value %j",
  async ([file, strict, value, env], context) => {
    const deployed = FILES[file](SECRETS).map((one) => ({ ...one, env: { ...one.env, ...env } }));
    const members = await onLoopback(deployed);
    const main = releasedMain(context, PREVIOUS.release);
    const flags = ["--hash", "slot", ...(strict ? ["--strict", strict] : [])];
    const running = await Promise.all(members.map((member) => member.start({ main, flags })));
    for (const member of members) await until(member.isHealthy);
    if (value !== null) await members[0]!.send(SECRETS.password, "SET", "key", value);

    const expectUnchanged = async (member: (typeof members)[number]) => {
      await until(member.isHealthy);
      const send = member.send.bind(member, SECRETS.password);
      expect(await send("CONFIG", "GET", "strict")).toEqual(["strict", strict]);
      const ring = await (await fetch(`http://${member.address}:22222/ring`)).json();
      expect(ring).toMatchObject({ hash: "slot" });
      await expect.poll(() => send("GET", "key")).toBe(value);
    };

    // An empty volume gets the mode from the members of the previous release.
    await stop(running[0]!);
    rmSync(members[0]!.volume, { recursive: true });
    mkdirSync(members[0]!.volume);
    running[0] = await members[0]!.start();
    await expectUnchanged(members[0]!);

    // After a full stop, only the volumes have the mode.
    await Promise.all(running.map(stop));
    await Promise.all(members.map((member) => member.start()));
    for (const member of members) await expectUnchanged(member);
  },
);
