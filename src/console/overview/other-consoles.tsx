// Links to the consoles of other members.

import type { RingDescription } from "../../cluster/report/view.ts";
import { consoleUrlOf } from "./console-url.ts";

/** Suggests the other consoles, for a page whose own node does not respond. */
export function OtherConsoles({ ring }: { readonly ring: RingDescription }) {
  const others = ring.members.filter(({ index }) => index !== ring.self);
  if (others.length === 0) return null;
  const urls = [...new Set(others.flatMap((member) => consoleUrlOf(member, ring) ?? []))];
  return (
    <p class="muted">
      To see the cluster, open the console of another member:{" "}
      {urls.length === 0 &&
        `its --stats-listen address. The members are ${others.map(({ address, clientAddress }) => clientAddress ?? address).join(", ")}`}
      {urls.map((url, i) => (
        <span key={url}>
          {i > 0 && ", "}
          <a href={url} rel="noreferrer">
            {url}
          </a>
        </span>
      ))}
    </p>
  );
}
