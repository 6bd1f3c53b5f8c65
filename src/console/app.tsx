// The frame of the console: the navigation, the health sentence and the selected view.

import { useEffect, useState } from "preact/hooks";
import type { Overview } from "../doors/admin-http/console/overview.ts";
import { DATA_VIEWS, DataViews } from "./data/data-views.tsx";
import { HealthBanner } from "./overview/health.tsx";
import { OverviewView } from "./overview/overview.tsx";
import { usePolled } from "./use-polled.ts";
import { Retained } from "./use-retained.ts";

const VIEWS = [{ id: "overview", title: "Overview" }, ...DATA_VIEWS];
const POLL_INTERVAL_MS = 1000;

export function App() {
  const polled = usePolled<Overview>("console/overview", POLL_INTERVAL_MS);
  const { value: overview, failure } = polled;
  const view = useSelectedView();
  const [retained] = useState(() => new Map<string, unknown>());
  const self = overview?.ring?.members.find(({ index }) => index === overview.ring?.self);
  return (
    <>
      <header>
        <h1>Ringlet</h1>
        <nav aria-label="Views">
          {VIEWS.map(({ id, title }) => (
            <a key={id} href={`#${id}`} aria-current={id === view ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {overview && (
          <p class="muted">
            {self
              ? `${overview.ring?.cluster} · ${self.clientAddress ?? self.address}`
              : "standalone"}{" "}
            · v{overview.info.ringlet_version}
          </p>
        )}
      </header>
      <main>
        <HealthBanner {...polled} />
        {overview && view === "overview" && (
          <OverviewView overview={overview} isStale={failure !== undefined} />
        )}
        <Retained.Provider value={retained}>
          {overview && <DataViews view={view} isEnabled={overview.hasData} />}
        </Retained.Provider>
      </main>
    </>
  );
}

/** Returns the view that the fragment of the address names. */
function useSelectedView(): string {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const update = () => setHash(location.hash);
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  return VIEWS.find(({ id }) => `#${id}` === hash)?.id ?? "overview";
}
