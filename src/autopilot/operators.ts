/**
 * Serves the commands of an operator on the peer port, for instances without a client port. The
 * session proves the cluster secret. The instance sends one Greeting, and then relays RESP to an owner
 * as it does for its application. The session carries no report, so it is never part of a survey.
 */
import type { Runtime } from "../base/runtime.ts";
import { encodeMessage } from "../cluster/membership/messages.ts";
import { hostOf } from "../link/failure.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import { EMBEDDED_ADDRESS } from "../transport/embedded-address.ts";
import { pollUntil } from "./forwarding/poll-until.ts";
import { Relay, type Route } from "./forwarding/relay.ts";
import { ClientSessionStream } from "./forwarding/session-stream.ts";
import { type InstanceLinks, OPERATOR, sendMessage } from "./instance-links.ts";
import type { AutopilotParts } from "./parts.ts";

export interface Greeting {
  /** The reason why the instance reaches no owner. It closes the session afterwards. */
  readonly refusal?: string;
}

export interface OperatorParts extends Pick<AutopilotParts, "log"> {
  readonly runtime: Runtime;
  readonly links: InstanceLinks;
  readonly route: Route;
  hasOwner(): boolean;
  /** Records that an operator has full access. */
  admitted(message: string): void;
}

/** How long an operator waits for an instance to find an owner, in ms. */
const FIND_OWNER_MS = 3000;

export function serveOperators(parts: OperatorParts): void {
  const { runtime, links, route } = parts;
  const refusals = new RepeatedLog(parts.log);
  links.serve(
    OPERATOR,
    (session) => {
      // The protected mode of an older owner admits only this address, or a loopback address.
      const client = new ClientSessionStream(session, EMBEDDED_ADDRESS);
      refusals.forget(hostOf(session.remoteAddress));
      parts.admitted(
        `An operator at ${session.remoteAddress} has connected with the cluster secret, and has full access.`,
      );
      const greet = (greeting: Greeting) => sendMessage(session, encodeMessage(greeting));
      void pollUntil(runtime, FIND_OWNER_MS, () => parts.hasOwner() || !session.isOpen).then(() => {
        if (!session.isOpen) return;
        if (!parts.hasOwner()) {
          greet({ refusal: route.whyNot() });
          session.close("no owner");
          return;
        }
        // Like the application's own client, an operator needs no password, and is exempt from maxclients.
        const access = { isTrusted: true, isEmbedded: true, needsLogin: false };
        new Relay({ runtime, route, client, ...access }).start(() => {});
        greet({});
      });
      return client;
    },
    (address) => {
      const host = hostOf(address);
      refusals.say(host, "secret", `Refused an operator at ${host}: the cluster secret is wrong.`);
    },
  );
}
