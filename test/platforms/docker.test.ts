// Follows the guide's sections on Docker and Docker Compose.
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Load } from "./load.ts";
import { CLUSTER_SECRET, edited, guide, outputOf, PASSWORD, run, write } from "./machine.ts";

const SECRETS = `RINGLET_REQUIREPASS=${PASSWORD} RINGLET_CLUSTER_SECRET=${CLUSTER_SECRET}`;

const healthy = (container: string) =>
  expect
    .poll(() => run(`docker inspect -f '{{.State.Health.Status}}' ${container}`))
    .toBe("healthy");

beforeAll(() => run("build-stand-ins"));

describe("Docker", () => {
  const [build, standalone, member] = guide("Docker")[0]!.split("\n\n");
  beforeAll(() => run(build!));

  /** Runs a `docker run` of the guide, and returns the container. */
  async function start(command: string): Promise<string> {
    const container = await run(`export ${SECRETS}\n${command}`);
    onTestFinished(
      async () => void (await run(`docker rm -f ${container}; docker volume prune -f`)),
    );
    return container;
  }

  it("replaces the container of a standalone node, whose volume has the data", async () => {
    const first = await start(standalone!);
    const load = await Load.start(`redis://:${PASSWORD}@127.0.0.1:8102`);
    await load.survives("the replacement of a standalone container", async () => {
      await run(`docker stop ${first}`);
      expect(await run(`docker wait ${first}`)).toBe("0");
      await healthy(await start(standalone!));
    });
  });

  it("forms a cluster of three containers, whose addresses stand in for three machines", async () => {
    await run("docker network create --subnet 10.0.1.0/24 --gateway 10.0.1.254 machines");
    onTestFinished(async () => void (await run("docker network rm machines")));
    const containers: string[] = [];
    for (const host of [1, 2, 3]) {
      const command = edited(
        member!,
        ["10.0.0.", "10.0.1."],
        ["--network host", `--network machines --ip 10.0.1.${host}`],
        ["ringlet:/data", `ringlet${host}:/data`],
      );
      containers.push(await start(command));
    }
    for (const container of containers) await healthy(container);
    const load = await Load.start(`redis://:${PASSWORD}@10.0.1.1:8102`);
    await load.servedThrough("the restart of another container", async () => {
      await run(`docker restart ${containers[1]}`);
      await healthy(containers[1]!);
    });
  });
});

describe("Docker Compose", () => {
  const MEMBERS = ["ringlet1", "ringlet2", "ringlet3"];
  const compose = (command: string) => run(`cd deploy; docker compose ${command}`);
  const status = (member: string) =>
    outputOf(`cd deploy; docker compose exec ${member} ringlet status`);
  const recovered = (member: string) => expect.poll(() => status(member)).toMatch(/^Healthy/);

  // Without BuildKit, Compose would build the same image for all three members at once.
  beforeAll(() => run(`export ${SECRETS}; cd deploy; docker compose build ringlet1`));

  it.for(["ring", "strict cluster"])(
    "serves a %s through restarts, a crash and a freeze",
    async (mode) => {
      const original = await run("cat deploy/compose.yaml");
      onTestFinished(async () => {
        await compose("down --volumes");
        await write("deploy/compose.yaml", original);
      });
      if (mode === "ring") {
        await write(
          "deploy/compose.yaml",
          edited(
            original,
            ["# RINGLET_STRICT:", "RINGLET_STRICT:"],
            ["# RINGLET_HASH:", "RINGLET_HASH:"],
          ),
        );
      }
      await run(guide("Docker Compose")[0]!);
      await recovered("ringlet1");
      expect((await status("ringlet1")).includes("strict cluster")).toBe(mode !== "ring");

      const password = await run("sed -n s/RINGLET_REQUIREPASS=//p deploy/.env");
      const load = await Load.start(`redis://:${password}@127.0.0.1:8100`);
      await load.servedThrough(`a rolling restart of a ${mode} with Compose`, async () => {
        for (const member of MEMBERS) {
          await compose(`up --detach --force-recreate ${member}`);
          await recovered(member);
        }
      });

      await load.survives(`a crash in a ${mode} with Compose`, async () => {
        // Docker does not restart a container after `docker kill`.
        await run("kill -KILL $(docker inspect -f '{{.State.Pid}}' ringlet-ringlet1-1)");
        await expect
          .poll(() => run("docker inspect -f '{{.RestartCount}}' ringlet-ringlet1-1"))
          .toBe("1");
        await recovered("ringlet1");
      });

      await load.survives(`a freeze in a ${mode} with Compose`, async () => {
        await compose("pause ringlet2");
        await load.progress();
        await compose("unpause ringlet2");
        await recovered("ringlet2");
      });

      await load.survives(`down and up of a ${mode}`, async () => {
        await compose("down");
        await compose("up --wait");
      });
    },
  );
});
