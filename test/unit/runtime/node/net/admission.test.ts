// The inbound sockets of a process must leave descriptors for its files.
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { budgetOf } from "../../../../../src/base/descriptor-budget.ts";
import {
  admit,
  type ClientAdmission,
} from "../../../../../src/runtime/node/descriptors/admission.ts";
import { descriptorLimit } from "../../../../../src/runtime/node/descriptors/limit.ts";

const LIMIT = 256;
const BUDGET = budgetOf(LIMIT);

class FakeSocket extends EventEmitter {
  destroyed = false;

  destroy(): void {
    this.destroyed = true;
    this.emit("close");
  }
}

/** Lowers the limit for one test, which gets its own count of sockets. */
function lowerLimit(): void {
  const limit = descriptorLimit();
  const { value } = limit;
  limit.value = LIMIT;
  vi.spyOn(limit, "measureFor").mockReturnValue();
  vi.stubGlobal(Symbol.for("ringlet.inboundSockets"), undefined);
  onTestFinished(() => {
    limit.value = value;
    vi.unstubAllGlobals();
  });
}

/** Connects as often as the process has descriptors, and returns the sockets that stay open. */
function flood(clients?: ClientAdmission): FakeSocket[] {
  const sockets = Array.from({ length: LIMIT }, () => new FakeSocket());
  for (const socket of sockets) {
    expect(admit(socket as unknown as Socket, clients)).toBe(!socket.destroyed);
  }
  return sockets.filter(({ destroyed }) => !destroyed);
}

it("connections to a port for members leave the reserve for files", () => {
  lowerLimit();
  const open = flood();
  expect(LIMIT - open.length).toBe(64);
  expect(flood({})).toHaveLength(0);
  open[0]!.destroy();
  expect(flood()).toHaveLength(1);
});

it("clients leave the reserve for members, and both leave that for files", () => {
  lowerLimit();
  const clients = flood({});
  expect(clients).toHaveLength(BUDGET.clients + BUDGET.surplus);
  expect(clients.length + flood().length).toBe(BUDGET.inbound);
});
