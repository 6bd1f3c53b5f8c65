// Kills and pauses the redis-server of a node in proxy mode.
import { expect, it, onTestFinished } from "vitest";
import { serveBefore } from "../helpers/in-process.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { clientOf, infoOf } from "./backend-client.ts";

const REFUSED = /^ERR Storage: Datastore refused connection \(/;

it("answers every request when the backend is killed under load, and resumes when it restarts", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0);
  const clients = Array.from({ length: 8 }, () => clientOf(node));
  const ready = () => fetch(`${node.statsUrl}/readyz`).then(({ status }) => status);
  expect(await ready()).toBe(200);
  let isOver = false;
  // After a failure, a loop on a closed connection would never yield.
  onTestFinished(() => {
    isOver = true;
  });
  let isDown = false;
  let answered = 0;
  const failures: string[] = [];
  const wrong: string[] = [];
  const load = clients.map(async (client, c) => {
    for (let i = 0; !isOver; i++) {
      const value = `${c}-${i}`;
      const batch = client.pipeline();
      for (let j = 0; j < 10; j++) batch.echo(`${value}-${j}`);
      for (const [j, [error, reply]] of (await batch.exec())!.entries()) {
        if (error !== null) failures.push(error.message);
        else if (reply !== `${value}-${j}`) wrong.push(`${reply} for ${value}-${j}`);
        else answered++;
      }
      if (isDown) await new Promise((resolve) => setTimeout(resolve, 5));
    }
  });
  await until(() => answered > 2000);
  isDown = true;
  await server.kill();
  await until(() => failures.length > 100);
  expect(await ready()).toBe(503);
  // It has dialled in vain.
  await until(async () => Number(await infoOf(clients[0]!, "server_err")) > 0);
  await server.run();
  await until(async () => (await ready()) === 200);
  isDown = false;
  const before = answered;
  await until(() => answered > before + 2000);
  isOver = true;
  await Promise.all(load);
  expect(wrong).toEqual([]);
  for (const message of failures) expect(message).toMatch(REFUSED);
  expect(Number(await infoOf(clients[0]!, "server_connects"))).toBeGreaterThan(1);
});

it("times out requests while the backend is paused, and resumes when it continues", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0, "timeout: 1000");
  const [one, other] = [clientOf(node), clientOf(node)];
  await one.set("a", "1");
  await other.get("a");
  await server.pause();
  const ends = await Promise.allSettled([one.get("a"), one.incr("a"), other.get("a")]);
  for (const end of ends) {
    expect(end.status === "rejected" && end.reason.message).toMatch(/no reply within 1000 ms/);
  }
  server.process.kill("SIGCONT");
  await until(async () => (await one.get("a").catch(() => null)) !== null);
  expect(Number(await infoOf(one, "server_timedout"))).toBeGreaterThan(0);
});
