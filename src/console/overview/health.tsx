// The health sentence. It is the one with which `ringlet status` begins.

import { useEffect } from "preact/hooks";
import { toleranceTexts } from "../../cli/status/health.ts";
import { settingsNotes } from "../../cli/status/notes.ts";
import type { Overview } from "../../doors/admin-http/console/overview.ts";
import { clusterHealth, type Health, standaloneHealth } from "../../health/status.ts";
import { formatTime } from "../format.ts";
import type { Polled } from "../use-polled.ts";
import { OtherConsoles } from "./other-consoles.tsx";

const TONES = {
  Healthy: "good",
  "At risk": "warning",
  "Catching up": "warning",
  Degraded: "warning",
  Unavailable: "bad",
  Unknown: "bad",
  Connecting: "",
} as const;

export function HealthBanner(polled: Polled<Overview>) {
  const [verdict, explanation] = sentenceOf(polled);
  const notReady = polled.failure === undefined ? polled.value?.notReady : undefined;
  useEffect(() => {
    document.title = `${verdict} · Ringlet`;
  }, [verdict]);
  const tone = notReady !== undefined && verdict === "Healthy" ? "warning" : TONES[verdict];
  return (
    <div class={`health ${tone}`} role="status">
      <p>
        <strong>{verdict}:</strong> {explanation}.
      </p>
      {polled.failure !== undefined && polled.value?.ring && (
        <OtherConsoles ring={polled.value.ring} />
      )}
      {polled.failure === undefined &&
        polled.value?.ring &&
        [...toleranceTexts(polled.value.ring), ...settingsNotes(polled.value.ring)].map((text) => (
          <p class="muted detail" key={text}>
            {text}
          </p>
        ))}
      {notReady && <p class="muted">This node is not ready for clients: {notReady}</p>}
    </div>
  );
}

function sentenceOf({
  value,
  failure,
  receivedAt,
}: Polled<Overview>): readonly [keyof typeof TONES, string] {
  if (failure !== undefined) {
    const since = receivedAt ? `. The last update was at ${formatTime(receivedAt)}` : "";
    return ["Unknown", `the node at ${location.host} ${failure}${since}`];
  }
  return value === undefined ? ["Connecting", "waiting for the node"] : healthOf(value);
}

function healthOf({ ring, info }: Overview): Health {
  return ring === undefined
    ? standaloneHealth({ at: location.host, info: new Map(Object.entries(info)) })
    : clusterHealth(ring);
}
