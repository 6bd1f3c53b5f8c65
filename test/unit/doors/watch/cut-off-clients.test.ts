/** Tests how often and when a member without a majority closes connections. */
import { expect, it } from "vitest";
import { CutOffClients } from "../../../../src/doors/watch/cut-off-clients.ts";

function member() {
  const runtime = { now: 0, monotonic: () => runtime.now };
  const connections = new Set<object>();
  const clients = new CutOffClients({
    runtime,
    log: { warn() {} },
    watch: { mayRefuse: true },
    isInDoubt: () => true,
    closesClients: () => true,
    affects: () => true,
    connections,
    isOperatorCommand: (name: string) => name === "failover",
    isOfTool: (session: { isOfTool?: boolean }) => session.isOfTool === true,
  } as never);
  const connect = (session = {}, more = {}) => {
    const connection = {
      origin: { acceptedAt: runtime.now },
      isRefused: true,
      forgetRefusal() {
        connection.isRefused = false;
      },
      session: { watched: new Set(), lastCommand: "get", lastCommandAt: 0, ...session },
      lastInputAt: 0,
      canReconnect: true,
      explain() {},
      finish: () => connections.delete(connection),
      ...more,
    };
    connections.add(connection);
  };
  const tick = () => {
    runtime.now += 100;
    clients.tick();
  };
  return { runtime, connections, connect, tick };
}

it("closes a client that keeps coming back less and less often", () => {
  const { runtime, connections, connect, tick } = member();
  const connectedAt: number[] = [];
  while (runtime.now < 300_000) {
    if (connections.size === 0) {
      connect();
      connectedAt.push(Math.round(runtime.now / 1000));
    }
    tick();
  }
  expect(connectedAt).toEqual([0, 3, 6, 12, 24, 47, 95, 155, 215, 275]);
});

it("spreads the closing of many connections over several ticks", () => {
  const { runtime, connections, connect, tick } = member();
  for (let count = 0; count < 1000; count++) connect();
  runtime.now = 5000;
  tick();
  expect(connections.size).toBe(800);
});

it.each([
  ["an operator's command", { lastCommand: "failover" }, {}, 1],
  ["a command after an operator's command", { lastCommand: "failover" }, { lastInputAt: 1 }, 0],
  ["an import or a comparison", { isOfTool: true }, {}, 1],
  ["a client in this process", {}, { canReconnect: false }, 1],
  ["a command that has no reply yet", {}, { waiting: true }, 1],
])("after a refusal of %s, the connections left are right", (_, session, more, left) => {
  const { runtime, connections, connect, tick } = member();
  connect(session, more);
  runtime.now = 5000;
  tick();
  expect(connections.size).toBe(left);
});
