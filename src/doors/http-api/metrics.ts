// The metrics of the web door.

import type { MetricRegistry } from "../../base/metrics.ts";
import { WEB_OUTCOMES, type WebDoor } from "./door.ts";

export function addWebMetrics(metrics: MetricRegistry, door: WebDoor): void {
  metrics.add({
    name: "ringlet_web_requests",
    type: "counter",
    help: "HTTP requests with commands. The outcomes origin, password and request are reasons for refusal.",
    read: () =>
      WEB_OUTCOMES.map((outcome) => ({ labels: { outcome }, value: door.requests[outcome] })),
  });
  metrics.add({
    name: "ringlet_web_sockets_accepted",
    type: "counter",
    help: "Accepted WebSockets.",
    read: () => door.socketsAccepted,
  });
  metrics.add({
    name: "ringlet_web_sockets_refused",
    type: "counter",
    help: "WebSockets refused because of their page's origin.",
    read: () => door.socketsRefused,
  });
  metrics.add({
    name: "ringlet_web_sockets_closed",
    type: "counter",
    help: "WebSockets that this node closed, by close code.",
    read: () =>
      [...door.socketsClosed].map(([code, value]) => ({ labels: { code: String(code) }, value })),
  });
}
