// Tests the relay of MONITOR lines between the members of a machine.
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import type { AskMembers, Question } from "../../../src/server/whole-server/messages.ts";
import { MonitorRelay } from "../../../src/server/whole-server/monitor-relay.ts";

it("a flush waits for all earlier lines, even if new lines keep arriving", async () => {
  let report: ((line: string) => void) | undefined;
  const relayTo = (relay: typeof report) => {
    report = relay;
  };
  const received: unknown[] = [];
  const ask = async ({ message }: Question) => {
    await nextTurn();
    if (message.kind === "lines") received.push(message.lines);
    if (received.length < 5) report!("later;");
    return { results: [{ member: 1, result: true }], missing: [] };
  };
  const relay = new MonitorRelay({ relayTo }, ask as AskMembers);
  relay.add(1);
  report!("sent;");
  report!("queued;");
  await relay.flush(1);
  expect(received).toEqual(["sent;", "queued;later;"]);
});
